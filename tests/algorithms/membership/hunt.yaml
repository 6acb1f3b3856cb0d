capstan: 1
title: The views of SWIM's members agree again after faults
cluster: {only: hosts, add: {member: {run: hosts.py:run, count: 4}}}
nemesis: {hosts: [member]}
checks:
- invariant: {run: rules.py:own_incarnations}
- invariant: {run: rules.py:newer_news_wins}
- invariant: {run: rules.py:suspected_before_dead}
- eventually: {run: rules.py:all_alive, within: 20s}
