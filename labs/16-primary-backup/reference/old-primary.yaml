capstan: 1
title: Each server in turn is replaced without knowing it, and a reader still asks it
cluster:
  only: hosts
  add:
    viewserver: viewserver.py:run
    server: {run: server.py:run, count: 3}
    clerk: {run: clerk.py:run, count: 2}
    reader: clerk.py:run
workloads:
- {name: writers, type: register, clients: 2, timeout: 2s, client: {hosts: clerk, within: 2s}}
- name: readers
  type: register
  clients: 1
  timeout: 2s
  client: {hosts: reader, within: 2s}
  options: {keysOf: writers, reads: 100%, writes: 0%, swaps: 0%}
timeline:
- {at: 1s, loss: 100%, from: server-0, to: "viewserver-0, kind:clerk", both: true, for: 2s}
- {at: 4s, loss: 100%, from: server-1, to: "viewserver-0, kind:clerk", both: true, for: 2s}
- {at: 7s, loss: 100%, from: server-2, to: "viewserver-0, kind:clerk", both: true, for: 2s}
duration: 9s
settle: 1s
checks: [linearizable]
