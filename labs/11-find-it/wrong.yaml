measures-its-timeout:
  check: no-false-alarm
  says: violated without the bug too
  replace: {"checks: [": "within: 1\nchecks: [availability, "}
no-faults:
  check: finds-the-bug
  says: holds on the faulty cluster
  replace: {"faults: ": "faults: []  # "}
checks-nothing:
  check: finds-the-bug
  says: holds on the faulty cluster
  replace: {"[lost-writes, linearizable]": "[]"}
too-many-faults:
  check: few-faults
  says: has \d faults
  replace: {"faults: [": "faults: [&more {at: 12, do: kill, target: all, seconds: 1}, *more, *more, "}
another-rule-named:
  check: rule-named
  says: not the missing rule
  replace: {"rule: ": "rule: one-vote-per-term  # "}
