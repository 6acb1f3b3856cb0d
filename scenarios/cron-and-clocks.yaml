capstan: 1
name: cron-and-clocks
title: A CronJob, a long pause, and a leader whose clock is ahead
teaches: |
  A CronJob is only as punctual as the clock of the manager that leads. While all managers sleep, times pass without a Job, and
  afterwards only the last of them is made up for. A leader whose clock is 90 s ahead starts Jobs too early, and when another
  one takes over there is a gap. But no time gets two Jobs: the name of a Job follows from its due time, and the second create
  of a name fails.
cluster:
  masters: 3
  workers: 2
  dns: false
  profile: kubernetes
steadyState:
  conditions:
  - all nodes are Ready
  - lease kube-controller-manager is held
timeline:
- apply: cronjob-tick.yaml
- await: event SuccessfulCreate on cronjob/tick was seen
  within: 65s
- pause: kind:controller-manager
  name: asleep
  for: 185s
- await: event SuccessfulCreate on cronjob/tick seen > 1
  within: 184s
  expect: never
- say: Three times have passed without a Job.
- wait: 25s  # the Lease has run out, so the managers may first have to elect a leader
- await: event SuccessfulCreate on cronjob/tick seen = 2
  within: 5s
- say: One Job makes up for all three.
- clockJump: {targets: machine of leader:controller-manager, by: 90s}
  name: ahead
  for: 100s
- await: event SuccessfulCreate on cronjob/tick seen = 3
  within: 65s
- say: This Job has started before its time.
- kill: leader:controller-manager
  for: 20s
- await: event SuccessfulCreate on cronjob/tick seen = 4
  within: 90s
  expect: never
- say: For the next leader that minute is still to come, and has its Job.
- await: event SuccessfulCreate on cronjob/tick seen = 4
  within: 65s
tests: [lease-takeover]
checks:
- cronjob-runs-once
- job-pods-counted-once
- one-holder-per-lease
- created-once
- faults-hit
