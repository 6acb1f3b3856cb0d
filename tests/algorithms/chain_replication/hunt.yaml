capstan: 1
title: Chain replication keeps registers linearizable
cluster:
  only: hosts
  add:
    chain-master: {run: hosts.py:master, count: 1}
    server: {run: hosts.py:server, count: 3}
workload: {type: register, client: {hosts: server}}
nemesis: {hosts: [server]}
checks:
- linearizable
- invariant: {run: rules.py:update_propagation}
- eventually: {run: rules.py:chain_is_whole, within: 20s}
