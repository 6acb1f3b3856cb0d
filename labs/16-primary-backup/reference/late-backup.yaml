capstan: 1
title: A primary is cut off before its new backup has the state
cluster:
  only: hosts
  add:
    viewserver: viewserver.py:run
    server: {run: server.py:run, count: 3}
    clerk: {run: clerk.py:run, count: 3}
workload: {type: register, timeout: 2s, client: {hosts: clerk, within: 2s}}
timeline:
- {at: 1s, isolate: "server-1, server-2", for: 1.5s}
- {at: 2.4s, loss: 100%, from: server-0, to: "server-1, server-2", for: 2.1s}
- {at: 3s, isolate: server-0, for: 1.5s}
duration: 5s
settle: 1s
checks: [linearizable]
