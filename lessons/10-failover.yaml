title: Your program in a failover
description: What a failover looks like from a client, the three mistakes that programs make there, and how to test your own.
steps:
  - say: >
      So far you have watched the cluster. Your program sees much less: only its connection, and the responses that
      arrive on it. The lesson starts a program, app, that watches /config/ on one follower. The Clients view lists
      every program with its calls and watches.
    view: clients
    shows: [PROGRAM, WATCHES]
    pick: {own: any follower, old: leader}
  - ctl: put /config/limit 1
  - ctl: watch /config/ --prefix --rev={{revision}}
    on: own
    background: app
    prints: /config/limit
  - ask: "{{old}} leads, and app is connected to {{own}}. What happens to its watch when {{old}} dies?"
    choices: [it ends with an error, it continues, it misses changes]

  - say: Try it.
    view: elections
    panel: nodes
    shows: LEADER
    task: Kill the leader with `K`.
    until: [old down, another leader]
    solution:
      - fault: kill old

  - say: >
      The watch runs on {{own}}, not on the leader, so app receives the next change. Most programs survive the death of
      the leader without any special code. That is why killing the leader is a weak test.
    view: clients
    shows: [PROGRAM, WATCHES]
    ctl: put /config/limit 2
  - reveal: it continues
  - heal: all
  - wait: {for: all caught up}

  - say: >
      A worse fault leaves the connection open. {{own}} will lose its links to the other nodes, while app can still
      reach it.
    view: overview
    shows: [LEADER, follower]
    lead: old
  - wait: {for: old leads}
  - ask: What does app notice?
    choices: [an error at once, an error after some seconds, nothing]

  - say: Try it.
    view: overview
    shows: Cluster
    task: Cut {{own}} off. Press `:` and type `isolate {{own}}`.
    until: fault isolate own
    solution:
      - fault: isolate own

  - say: >
      The other nodes have the new value 3, and {{own}} still has 2. app gets no event, so it assumes that nothing has
      changed. This is the first mistake. A watch should require a leader (`WithRequireLeader` in Go). A member without
      a leader then cancels the watch, and the program can move to another member.
    view: overview
    shows: not in quorum
    wait: {for: a leader}
  - ctl: put /config/limit 3
  - ctl: get /config/limit --consistency=s --print-value-only
    on: own
    prints: "2"
  - reveal: nothing

  - say: >
      The second mistake shows after a longer absence. app stops at revision {{revision}}. The lesson writes two more
      values, and compacts the history.
    view: clients
    shows: PROGRAM
    end: app
  - note: {next: "{{next revision}}"}
  - heal: all
  - wait: {for: all caught up}
  - ctl: put /config/limit 4
  - ctl: put /config/limit 5
  - ctl: compaction {{revision}}
  - ask: app returns, and its watch from revision {{next}} fails. What must it do?
    choices: [nothing, try the same watch again, read the keys and watch from there]

  - say: >
      The watch fails at once, and so would every retry. A program that only logs this error keeps its old values
      forever. It must read the prefix again, and watch from the revision of that response plus 1.
    shows: PROGRAM
    ctl: watch /config/ --prefix --rev={{next}}
    fails: true
    prints: compacted
  - reveal: read the keys and watch from there

  - say: >
      The third mistake is about writes. A connection can break after the cluster has applied a write, but before the
      response arrives. The lesson does that to the put below.
    shows: FAILED
    fault: lose answer all
  - ctl: put /orders/1 paid
    fails: true
  - heal: all
  - ask: The put has ended with an error. Does /orders/1 exist?
    choices: ["yes", "no"]

  - say: >
      An error does not mean that nothing happened. If a program simply retries, it writes twice. It must read the key
      first, or use a transaction whose condition fails the second time.
    view: keys /orders/1
    shows: [orders/, paid]
    ctl: get /orders/1 --print-value-only
    prints: paid
  - reveal: "yes"

  - say: >
      `quarterdeck test -- ./your-program` runs these faults and eight others against your own program, in any language.
      Your program finds the cluster in ETCDCTL_ENDPOINTS. The report lists the faults that it survives, and the usual
      fixes for the others. Add `--screen` to watch the test in this console.
    view: clients
    shows: PROGRAM
