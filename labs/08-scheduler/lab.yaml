format: 1
title: Place pods on nodes
version: 5
hours: 5
hidden: 100
trials: [scheduler, scheduler-varied]
search: scheduler
parameters:
  reserved_millicores: [100, 200, 300, 400]
requires: scheduled-if-it-fits
checks: {scheduled-if-it-fits: 24, no-overcommit: 28, taints-respected: 16, placed-as-asked: 12, ports-distinct: 14}
questions:
  placed: Three nodes of 2000m, and 20 pods of 600m on average, of which some end. How many are bound?
  no-room: How often does your scheduler find no node?
  most-assumed: How many of its decisions at most has the watch not confirmed at one time?
