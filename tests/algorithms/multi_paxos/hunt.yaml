capstan: 1
title: Multi-Paxos keeps registers linearizable
cluster: {only: hosts, add: {server: {run: hosts.py:run, count: 3}}}
workload: {type: register, client: {hosts: server}}
nemesis: {hosts: [server]}
checks:
- linearizable
- invariant: {run: rules.py:agreement, hosts: server}
- eventually: {run: rules.py:progress, hosts: server, within: 20s}
