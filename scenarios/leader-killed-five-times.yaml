# A scenario is a file of steps, done one after the other. scenarios/README.md lists everything that can stand in one; in short:
#
#   title, description     one line, and what one learns from it
#   nodes                  1, 3, 5 or 7
#   options                what nodes are started with: snapshot-count, catch-up-entries, heartbeat-interval, election-timeout
#   steps                  each does one thing, and may say something to people who watch:
#     - say: text                              - load: {puts: 200, reads: 200}  or  load: off
#     - pick: {victim: leader}                 - fault: kill victim  (with for: 5s it ends by itself)
#     - heal: all                              - restart: victim
#     - wait: {for: another leader, within: 5s}
#     - hold: 2s (always)                      - pause: 2s (only when somebody watches)
#     - repeat: {times: 5, steps: [...]}
#     - expect: {elections at most: 1, lost acknowledged writes: 0}
title: Leader killed five times
description: >
  Writes never stop. Each time the leader dies without a word, the others choose a new one, writes go on, and the dead node comes back
  and catches up. Nothing that was acknowledged may be missing in the end.
nodes: 3
steps:
  - say: Clients write and read at a steady rate, and check every answer.
    view: overview
    shows: can write
    load: {puts: 100, reads: 100, clients: 16}
  - wait: {for: 50 writes, within: 10s}
  - repeat:
      times: 5
      steps:
        - pick: {victim: leader}
        - say: The leader dies as by SIGKILL. The others miss its heartbeats, and elect one of them.
          shows: killed
          fault: kill victim
        - wait: {for: another leader, within: 10s}
        - expect: {writes resumed within: 4s}
        - say: The dead node starts again on its data, follows the new leader and catches up.
          shows: can write
          restart: victim
        - wait: {for: victim caught up, within: 15s}
        - pause: 1s
  - say: The load ends and reads everything back.
    shows: can write
    load: off
  - expect:
      lost acknowledged writes: 0
      consistency: clean
      elections at least: 5
      all members equal: true
