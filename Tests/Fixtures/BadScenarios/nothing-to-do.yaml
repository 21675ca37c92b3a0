# refused: nothing-to-do.yaml:4: step 1: nothing to do; one of: say, pick, load, fault, heal, restart, lead, put, compact, wait, hold, pause, repeat, expect, task, ask, reveal, note, ctl, run, end, spare, simulate, time, fire
title: An empty step
steps:
  - {}
