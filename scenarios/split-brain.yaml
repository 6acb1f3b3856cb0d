capstan: 1
name: split-brain
title: A member is cut off from its hub, and a Job runs in two clusters
teaches: |
  A hub cannot tell a member that is dead from one that is cut off, and it cannot delete anything in either. With failover it
  starts the Job in the other member, while the first member works on undisturbed, so the invoices are sent twice (Karmada issue
  5251). Without failover they would not be sent at all if the member were dead. The hub has to choose between these two, and only
  the application can do better, as split-brain-lease shows.
cluster:
  profile: fast
  masters: 1
  members: {east: {workers: 1}, west: {workers: 1}}
  failover: true
  dns: false
  objects: [federation-job.yaml]
steadyState:
- cluster east is Ready
timeline:
- await: pods job-name=invoices running = 1 in east
  within: 20s
- partition: "cluster:hub | cluster:east"
  name: cut
- await: pods job-name=invoices running = 1 in west
  within: 8s
- say: The hub has started the Job in west, and east knows nothing of that.
- await: job invoices is complete in east
  within: 20s
- heal: cut
- await: job invoices is complete
  within: 20s
- await: cluster east is Ready
  within: 20s
- await: pods job-name=invoices = 0 in east
  within: 20s
duration: 1s
settle: 1s
tests: [cluster-eviction]
checks:
- runs-once: {job: invoices}
  expect: violated
  because: The hub cannot stop the Job in a member that it cannot reach.
- one-incarnation
- clusters-converge
- faults-hit
