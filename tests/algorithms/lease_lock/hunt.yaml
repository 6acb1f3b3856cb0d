capstan: 1
title: Leases exclude each other, and fencing keeps late writes out
cluster:
  only: hosts
  add:
    lock: {run: hosts.py:lock_server, count: 1}
    storage: {run: hosts.py:storage, count: 1}
    holder: {run: hosts.py:holder, count: 3}
nemesis: {hosts: [lock, storage, holder]}
checks:
- invariant: {run: rules.py:leases_do_not_overlap, hosts: holder}
- invariant: {run: rules.py:tokens_are_unique, hosts: holder}
- invariant: {run: rules.py:writes_are_fenced, hosts: storage}
