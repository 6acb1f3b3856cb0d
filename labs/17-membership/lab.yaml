format: 2
title: Membership by gossip
hours: 4
given: [monitor]
parameters:
  notice_seconds: [4, 5]
requires: crashes/lists_are_right
trials:
- scenario: crashes.yaml
  points: {lists_are_right: 30, messages: 20}
- scenario: bad-links.yaml
  points: {lists_are_right: {points: 20, share: 0.9}, messages: 10}
- scenario: faults.yaml
  points: {lists_recover: 20}
