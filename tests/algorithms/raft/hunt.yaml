capstan: 1
title: Raft keeps its guarantees, and its registers are linearizable
cluster:
  only: hosts
  add:
    server: {run: hosts.py:run, count: 3}
workload: {type: register, client: {hosts: server}}
nemesis: {hosts: [server]}
checks:
- linearizable
- invariant: {run: rules.py:election_safety, hosts: server}
- invariant: {run: rules.py:log_matching, hosts: server}
- invariant: {run: rules.py:leader_completeness, hosts: server}
- invariant: {run: rules.py:state_machine_safety, hosts: server}
- eventually: {run: rules.py:all_follow_one_leader, hosts: server, within: 20s}
