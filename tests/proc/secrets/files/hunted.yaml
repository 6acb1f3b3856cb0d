capstan: 1
cluster:
  only: hosts
  add:
    teller: {run: hosts.py:tell, count: 2, args: {password: Zq7mark-hunted}}
nemesis: all
duration: 5s
checks:
- own: {name: mine, run: hosts.py:judge}
