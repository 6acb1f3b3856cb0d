rule: vote-needs-current-log
checks: [lost-writes, linearizable]
faults: [{at: 0, do: isolate, target: follower, seconds: 8}, {at: 6.5, do: kill, target: leader, seconds: 5}]
