capstan: 1
title: A replaced primary still gets writes, and its successor is replaced too
cluster:
  only: hosts
  add:
    viewserver: viewserver.py:run
    server: {run: server.py:run, count: 3}
    clerk: {run: clerk.py:run, count: 3}
workload: {type: register, timeout: 2s, client: {hosts: clerk, within: 2s}}
timeline:
- {at: 1s, loss: 100%, from: "server-0, clerk-0", to: viewserver-0, for: 4s}
- {at: 2s, loss: 100%, from: "server-1, clerk-1", to: viewserver-0, for: 1s}
- {at: 4s, loss: 100%, from: "server-2, clerk-2", to: viewserver-0, for: 2s}
duration: 6s
settle: 1s
checks: [linearizable]
