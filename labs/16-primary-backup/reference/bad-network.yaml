capstan: 1
title: Messages are lost and repeated, and each server is cut off in turn
cluster:
  only: hosts
  add:
    viewserver: viewserver.py:run
    server: {run: server.py:run, count: 3}
    clerk: {run: clerk.py:run, count: 3}
workload: {type: register, timeout: 2s, client: {hosts: clerk, within: 2s}}
timeline:
- {duplicate: 30%, to: "kind:server", spread: 2s, for: 9s}
- {at: 1s, loss: 30%, from: "kind:server", to: "kind:server", for: 1s}
- {at: 3s, isolate: server-0, for: 1s}
- {at: 5s, isolate: server-1, for: 1s}
- {at: 7s, isolate: server-2, for: 1s}
duration: 9s
settle: 1s
checks:
- linearizable
- availability: {within: 2.5s}
