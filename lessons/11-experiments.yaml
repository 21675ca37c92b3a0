title: Three experiments
description: Hold the nodes' time to cause a split vote, a log that is too short to win, and a write that disappears.
steps:
  - say: >
      Some moments of Raft are too rare and too quick to watch. So the lesson holds the nodes' time: no timer runs, and
      no message arrives. The first experiment is a split vote.
    view: elections
    panel: nodes
    shows: [HELD, n1, n2, n3]
    pick: {first: leader, pair: followers}
  - wait: {for: all caught up}
  - time: hold
  - task: Kill the leader with `K`.
    until: first down
    solution:
      - fault: kill first

  - say: Timers are random, so one usually runs out well before the other. You can make both run out at once.
    view: elections
    panel: nodes
    shows: [HELD, n1, n2, n3]
    task: Fire the timers of {{pair}}. Select each with the arrows, and press `T`.
    until: pair campaign
    solution:
      - fire: pair

  - say: "{{pair}} have asked each other for a pre-vote at the same moment. The cluster is in term {{term}}."
    view: elections
    panel: nodes
    shows: [HELD, n1, n2, n3]
    ask: Who will lead the next term?
    choices: [the node that asked first, both nodes, neither node]

  - say: Each node grants the other's pre-vote, so both become candidates. Watch their votes.
    view: elections
    panel: nodes
    shows: [n1, n2, n3]
    task: Let the messages travel with `S`.
    until: pair refused
    solution:
      - time: slow
  - time: hold

  - say: >
      That is a split vote. A node has one vote in a term, and a candidate gives it to itself. So {{pair}} each have one
      vote in term {{term}}, and need two. This term will never have a leader.
    view: elections
    panel: nodes
    shows: [HELD, Split vote, candidate]
    reveal: neither node

  - say: >
      The time runs again. Each candidate has drawn a new random timer, and the first to run out starts another term. A
      split vote costs one more timeout, and no data. `p` replays the election.
    view: elections
    panel: steps
    shows: leads term
    time: normal
  - wait: {for: a leader, within: 30s}
  - heal: all
  - wait: {for: all caught up, within: 30s}

  - say: >
      The second experiment is a log that is too short. The lesson lets n1 lead, cuts its link to n2, writes three keys,
      and holds the time. Compare the last index of each log, in the lower border of its box.
    view: elections
    panel: nodes
    shows: [HELD, n1, n2, n3]
    pick: {second: n1, behind: n2, ahead: n3}
  - lead: second
  - wait: {for: all caught up}
  - fault: cut second -> behind
  - put: /app/item new
    times: 3
  - time: hold
  - ask: "{{second}} will die, and {{behind}} will be the first to ask for votes. Can it win?"
    choices: ["yes", "no"]

  - say: "{{second}} is dead. The timer of {{behind}} has run out first, and then that of {{ahead}}."
    view: elections
    panel: nodes
    shows: [n1, n2, n3]
    fault: kill second
  - heal: cut
  - fire: behind
  - fire: ahead
  - task: Press `S`, and watch the answer that {{behind}} gets.
    until: behind refused
    solution:
      - time: slow
  - time: hold

  - say: >
      {{ahead}} has refused: a node supports only a candidate whose log is at least as new as its own. {{behind}} lacks
      three acknowledged writes, which would be lost if it won. It supports {{ahead}} instead.
    view: elections
    panel: nodes
    shows: [HELD, n1, n2, n3]
    reveal: "no"

  - say: >
      {{ahead}} wins, and all nodes get the three writes. The third experiment is a write that disappears. The lesson
      sets /app/owner to alice, and holds the time.
    view: elections
    panel: nodes
    shows: [HELD, n1, n2, n3]
    time: normal
  - wait: {for: ahead leads, within: 30s}
  - heal: all
  - wait: {for: all caught up, within: 30s}
  - put: /app/owner alice
  - wait: {for: all caught up}
  - time: hold
  - pick: {old: leader}
  - task: Cut the leader off. Select {{old}} with the arrows, and press `X`.
    until: fault isolate old
    solution:
      - fault: isolate old

  - say: >
      {{old}} still believes that it leads, so it appends this write. The entry stays `□`, not committed: no other node
      gets it.
    view: elections
    panel: nodes
    shows: [HELD, "□"]
    ctl: put /app/owner mallory --command-timeout=2s
    on: old
    fails: true
  - ask: Which value will /app/owner have after an election and a heal?
    choices: [alice, mallory]

  - say: >
      The others elect a leader, which appends an entry of its own term at the same index. The entry of {{old}} now
      conflicts with the leader's log, and is drawn as `x`.
    view: elections
    panel: nodes
    shows: [LEADER, "■x"]
    time: normal
  - wait: {for: another leader, within: 30s}
  - time: slow
  - task: Heal the network with `H`, and watch the log of {{old}}.
    until: [no fault, all caught up]
    solution:
      - heal: all
  - time: normal

  - say: >
      The leader's entry has replaced the write of mallory, and no node has it any more. Raft allows that: the write was
      never committed, and its client got an error. Only an acknowledged write is safe.
    view: elections
    panel: nodes
    shows: [LEADER, n1, n2, n3]
    ctl: get /app/owner --print-value-only
    on: old
    prints: alice
  - reveal: alice

  - say: >
      That is the end of the course. `^n` leaves the cluster to you as a playground. In Elections, `F` holds the time,
      `T` fires a timer and `E` writes an entry. `quarterdeck attach` shows the same views for your own cluster.
    view: overview
    shows: Cluster
