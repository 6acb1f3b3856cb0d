# It fits the cluster of `commands.UP`, and names none of the Secrets that its host reads there.
capstan: 1
cluster:
  profile: fast
  add:
    teller: {run: hosts.py:tell, at: masters, args: {password: Zq7mark-option}}
duration: 2s
checks:
- own: {name: mine, run: hosts.py:judge}
