title: Quorum
description: How many nodes may fail, what each side of a split network does, and why four nodes are no better than three.
nodes: 5
steps:
  - say: >
      This cluster has five nodes, and one key: /app/owner is alice. A write, an election and an up-to-date read each
      need a quorum: more than half of all members, here 3. Any two quorums have a node in common, so a new quorum
      always knows what an earlier one decided.
    view: overview
    shows: [n1, n5, "3 of 5 needed"]
    put: /app/owner alice
  - ask: How many of the five nodes may fail while writes still succeed?
    choices: ["1", "2", "3", "4"]

  - say: The top line says how many more nodes may fail.
    view: overview
    shows: [may fail, n5]
    task: Kill two nodes. Select one with the arrows and press `K`, then another.
    until: [2 nodes down, a leader]
    solution:
      - pick: {two: minority without leader}
      - fault: kill two

  - say: Three nodes are a quorum of five, so this write succeeds.
    shows: [killed, can write]
    ctl: put /app/test 1
  - task: Kill a third node.
    until: [3 nodes down, no leader]
    solution:
      - fault: kill any follower

  - say: >
      The two remaining nodes cannot know whether the other three are dead, or only unreachable and still taking writes.
      So they commit nothing, and lose no data. A write times out, and may still be committed later.
    shows: No quorum
    reveal: "2"
  - ctl: put /app/test 2 --command-timeout=1s
    fails: true
  - task: Start the nodes again with `H`.
    until: [all up, all caught up]
    solution:
      - heal: all

  - say: Next the network will split. The leader {{leader}} and one follower will be on one side, and three followers on the other. All five keep running.
    shows: [LEADER, can write]
    pick: {old: leader, friend: any follower}
  - ask: Which side will take writes?
    choices: [the side with the leader, the side with three nodes, both sides, neither side]

  - say: >
      The network is split, and a client has asked {{old}} to write mallory. {{old}} appended the write to its log, but
      could copy it only to {{friend}}. Two copies are not a quorum, so the client gets an error after 7 s. Meanwhile
      the other three elect a leader, and another client writes bob there.
    view: elections
    panel: nodes
    shows: [LEADER, n1, n5]
    fault: partition minority with leader | rest
  # The node itself must give up. Until then it would hand the write to a new leader.
  - ctl: put /app/owner mallory --command-timeout=15s
    on: old
    fails: true
  - wait: {for: another leader, within: 20s}
  - ctl: put /app/owner bob
    on: leader
  - reveal: the side with three nodes

  - say: "{{leader}} leads term {{term}}, and /app/owner is bob there. {{old}} is still in term {{term of old}}, and has applied nothing since the split."
    view: overview
    shows: [not in quorum, cannot write]
    ask: What will {{old}} answer to a read of /app/owner?
    choices: [alice, mallory, bob, an error]

  - say: >
      A normal read is linearizable: the node first asks a quorum whether its data are up to date. {{old}} cannot, so
      the first read fails. The second read is serializable: the node answers alone. That is fast and always works, but
      the value may be stale, as alice is. Use it only where an old value does no harm.
    view: elections
    panel: nodes
    shows: [LEADER, n1, n5]
    ctl: get /app/owner --command-timeout=1s
    on: old
    fails: true
  - ctl: get /app/owner --consistency=s --print-value-only
    on: old
    prints: alice
  - reveal: an error

  - say: >
      {{old}} and {{friend}} still have the write of mallory in their logs. The lower border of a box has the end of its
      log, where `■` is a committed entry. This write is an `x`: at the same index, the leader has an entry of a later
      term.
    view: elections
    panel: nodes
    shows: ["■x", n1, n5]
    ask: Which value will {{old}} have after the network heals?
    choices: [alice, mallory, bob]

  - say: The cut links carry messages again when the fault ends. The nodes now run in slow motion, so watch the logs of {{old}} and {{friend}}.
    view: elections
    panel: nodes
    shows: [LEADER, n1, n5]
    time: slow
  - task: Heal the network with `H`.
    until: [no fault, all caught up]
    solution:
      - heal: all
  - time: normal

  - say: >
      {{old}} stepped down after a second without contact to a quorum. Now it has seen the higher term {{term}}, and
      follows {{leader}}. The new leader's entry has replaced the write of mallory. That is safe: the write was never
      committed, and its client got an error.
    view: elections
    panel: nodes
    shows: ["■", n1, n5]
    ctl: get /app/owner --consistency=s --print-value-only
    on: old
    prints: bob
  - reveal: bob

  - say: Three nodes survive one failure, and five survive two. The lesson now removes a member, so that four are left.
    view: overview
    shows: "3 of 4 needed"
    pick: {extra: any follower}
  - wait: {for: {ctl: "member remove {{id of extra}}"}, within: 20s}
  - wait: {for: extra down, within: 20s}
  - ask: How many of four nodes may fail?
    choices: ["1", "2"]

  - say: >
      The lesson kills two of the four, and the write fails: a quorum of 4 is 3. So four nodes survive one failure, just
      like three, with one more machine that can fail. That is why clusters have 3, 5 or 7 members.
    shows: [No quorum, killed]
    fault: kill any follower
  - fault: kill any follower
  - ctl: put /app/test 3 --command-timeout=1s
    fails: true
  - reveal: "1"

  - say: >
      An election can fail, too. In a split vote, several nodes are candidates at once, and none gets a quorum. That is
      rare, so you see a recording from the simulator, which runs the same code. `'` goes to the next event, and `;`
      goes back. Each box shows the node's term and vote. The candidates try again after a random time, and one wins a
      later term. In lesson 11 you cause a split vote yourself.
    view: elections
    panel: nodes
    shows: [REPLAY, n1, n3]
    simulate: {find: split-vote, seed: 230}
