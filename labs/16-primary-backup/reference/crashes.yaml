capstan: 1
title: Each server crashes in turn
cluster:
  only: hosts
  add:
    viewserver: viewserver.py:run
    server: {run: server.py:run, count: 3}
    clerk: {run: clerk.py:run, count: 3}
workload: {type: register, timeout: 2s, client: {hosts: clerk, within: 2s}}
timeline:
- {at: 1s, kill: server-0, for: 1s}
- {at: 3s, kill: server-1, for: 1s}
- {at: 5s, restart: server-2}
- {at: 7s, kill: server-0, for: 1s}
duration: 9s
settle: 1s
checks:
- linearizable
- availability: {within: 2.5s}
