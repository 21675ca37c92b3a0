# refused: unknown-expectation.yaml:4: step 1: expect: unknown entry "happiness"; known: lost acknowledged writes, consistency, elections, elections at most, elections at least, writes resumed within, write gap at most, leaderless at most, leader unchanged, term unchanged, leader, all members equal, running nodes, writes succeed, snapshots installed at least, failed operations at most, programs recovered, program wait at most
title: An expectation
steps:
  - expect: {happiness: true}
