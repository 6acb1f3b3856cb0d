capstan: 1
title: The servers answer while nothing fails
cluster:
  only: hosts
  add:
    viewserver: viewserver.py:run
    server: {run: server.py:run, count: 3}
    clerk: {run: clerk.py:run, count: 3}
workload: {type: register, timeout: 2s, client: {hosts: clerk, within: 2s}}
duration: 3s
settle: 0s
checks:
- linearizable
- messages: {from: server, to: server, per: operation, atMost: 3}
