format: 1
title: One pod on each node
version: 4
hours: 5
hidden: 100
imports: [cluster.controllers.plan]
trials: [daemonset, daemonset-varied]
search: daemonset
parameters:
  spare_label: [spare, reserved, maintenance, quarantine]
requires: daemonset-coverage
checks:
  daemonset-coverage: 24
  created-once: 22
  deletes-what-it-saw: 16
  keeps-good-pods: 14
  status-true: 8
  quiet-when-done: 10
questions:
  creates: Three nodes, then 18 changes of nodes and pods. How many pods does your controller create?
  refused-creates: How many more creates does the apiserver refuse, because the name is taken?
  refused-deletes: How many deletes does it refuse, because the pod is gone or is another?
