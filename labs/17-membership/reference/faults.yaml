capstan: 1
title: The lists are right again after any faults
cluster:
  only: hosts
  add:
    member: {run: member.py:run, count: 8}
    monitor: monitor.py:run
timeline:
- {at: 1s, partition: {shape: halves, of: "kind:member"}, for: 4s}
nemesis: {hosts: [member], for: 5s}
settle: 8s
checks:
- own: {run: checks.py:lists_recover}
