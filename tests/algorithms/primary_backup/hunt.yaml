capstan: 1
title: A primary and its backup serve linearizable registers
cluster:
  only: hosts
  add:
    viewserver: {run: hosts.py:view_server, count: 1}
    server: {run: hosts.py:server, count: 3}
    clerk: {run: hosts.py:clerk, count: 3}
workload: {type: register, client: {hosts: clerk}}
nemesis: {hosts: [server]}
checks: [linearizable]
