capstan: 1
title: Whatever fails, the clients see one order
cluster:
  only: hosts
  add:
    viewserver: viewserver.py:run
    server: {run: server.py:run, count: 3}
    clerk: {run: clerk.py:run, count: 3}
workload: {type: register, timeout: 2s, client: {hosts: clerk, within: 2s}}
nemesis: {hosts: [server], for: 4s}
settle: 1s
checks: [linearizable]
