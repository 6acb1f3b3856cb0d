rule: commit-needs-quorum
checks: [lost-writes, linearizable]
faults: [{at: 0.5, do: isolate, target: leader, seconds: 4}]
