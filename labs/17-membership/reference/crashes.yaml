capstan: 1
title: Members crash and come back
cluster:
  only: hosts
  add:
    member: {run: member.py:run, count: 8}
    monitor: monitor.py:run
timeline:
- {at: 6s, kill: "2 of kind:member", for: 7s}
- {at: 8s, restart: "one of kind:member", mayMiss: true}
duration: 19s
settle: 0s
checks:
- own: {run: checks.py:lists_are_right}
- messages: {from: member, to: member, per: second, atMost: 100, bytes: 3000}
