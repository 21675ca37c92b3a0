# refused: unknown-step.yaml:4: step 1: unknown entry "explode"; known: say, for, times, pick, load, fault, heal, restart, lead, put, compact, wait, hold, pause, repeat, expect, task, ask, reveal, note, ctl, run, end, spare, simulate, time, fire, view, panel, shows, until, solution, choices, on, input, prints, fails, background
title: A step that there is not
steps:
  - explode: all
