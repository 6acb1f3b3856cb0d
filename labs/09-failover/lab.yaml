format: 1
title: Lost nodes, and a leader with a lease
version: 4
hours: 6
hidden: 100
imports: [cluster.controllers.plan]
trials: [lease, lease-cases, lost-nodes, lost-nodes-varied]
search: failover
parameters:
  grace_seconds: [20, 30, 40, 50]
requires: lease-taken-over
checks:
  lease-taken-over: 12
  lease-on-time: 6
  one-holder-per-lease: 22
  lost-in-time: 20
  evicted-by-the-rules: 20
  no-mass-eviction: 14
questions:
  leaderless: The lease lasts 15 s, the renew deadline is 10 s, tries come every 2 s. How long does no manager lead?
  first-eviction: How many seconds after a lone node's last renewal is its first pod evicted?
  evicted: How many of its two pods are evicted before it returns, 35 s after it was lost?
