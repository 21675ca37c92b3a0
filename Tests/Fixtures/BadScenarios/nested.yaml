# refused: nested.yaml:7: step 1.2: heal: "burns" is not all, last, a number or a kind of fault; known: all, last, kill, stop, pause, tear, isolate, cut, partition, wire, disk, clock, client, quota, lock
title: A mistake inside a repetition
steps:
  - repeat:
      times: 2
      steps: [{say: hello},
        {heal: burns}]
