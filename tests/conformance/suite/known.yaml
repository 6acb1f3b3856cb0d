# The tests that are known to fail, by their numbers in tests.tsv. A run fails if one of them passes.
capstan:
  - tests: [280, 281, 282, 283, 284, 285]
    reason: A container has no cgroup, so it cannot read its new limits after a resize.
control: []
