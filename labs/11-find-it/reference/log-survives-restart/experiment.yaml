rule: log-survives-restart
checks: [lost-writes, linearizable]
faults: [{at: 2, do: kill, target: all, seconds: 1}]
