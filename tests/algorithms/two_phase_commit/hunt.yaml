capstan: 1
title: All hosts reach the same outcome of each transaction
cluster:
  only: hosts
  add:
    coordinator: {run: hosts.py:coordinator, count: 1}
    participant: {run: hosts.py:participant, count: 3}
nemesis: {hosts: [coordinator, participant]}
settle: 6s
checks:
- own: {name: atomic-commitment, run: "rules.py:atomic_commitment"}
