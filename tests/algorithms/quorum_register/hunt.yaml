capstan: 1
title: Reads and writes through majorities are linearizable
cluster:
  only: hosts
  add:
    server: {run: hosts.py:run, count: 3}
workload: {type: register, client: {hosts: server}, options: {swaps: 0}}
nemesis: {hosts: [server]}
checks: [linearizable]
