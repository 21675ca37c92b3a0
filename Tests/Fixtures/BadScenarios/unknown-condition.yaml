# refused: unknown-condition.yaml:4: step 1: wait for: unknown condition "good weather"; known: a leader, another leader, no leader, NODE leads, NODES follow, NODES down, NODES up, NODES caught up, writes succeed, writes fail, 500 writes, a snapshot installed, 2 nodes down, fault KIND, fault PHRASE, no fault, /KEY exists, /KEY is gone, /KEY has version 2, NODES campaign, NODES refused, {ctl: COMMAND, prints: TEXT}
title: A condition
steps:
  - wait: {for: good weather}
