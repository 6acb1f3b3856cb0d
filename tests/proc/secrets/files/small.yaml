capstan: 1
cluster:
  only: hosts
  add:
    teller: {run: hosts.py:tell, args: {password: Zq7mark-small}}
    failing: {run: hosts.py:fail, args: {password: Zq7mark-exception}}
duration: 2s
checks:
- own: {name: mine, run: hosts.py:judge}
- own: {run: [sh, -c, 'cat >/dev/null; echo "{\"verdict\": \"ok\", \"reason\": \"$1\"}"', --password, Zq7mark-check]}
