capstan: 1
name: split-three-two
title: Five members in two sites, three and two, and the line between the sites is cut
teaches: |
  A store stretched over two data centres survives the loss of the smaller one only. When the line is cut, the site with
  three members goes on, wherever the leader was; the site with two refuses, even when all of its clients, and the leader,
  were there. Operators ask for a way to force the two to go on (etcd issue 4667): that is the choice of availability, and
  its price is the history of the other three.
cluster:
  profile: fast
  only: store
  masters: 5
workload:
- type: register
  name: large-site
  clients: 3
  rate: 10
  at: [master-0, master-1, master-2]
  timeout: 600ms
- type: register
  name: small-site
  clients: 3
  rate: 10
  at: [master-3, master-4]
  options: {keysOf: large-site}
  timeout: 600ms
steadyState:
- store has a leader
- store is writable
timeline:
- wait: 2s
- partition: "master-0, master-1, master-2 | master-3, master-4"
  name: line
  for: 6s
- wait: 3s
- await: store is writable
  within: 3s
- wait: 5s
tests: [quorums, read-quorum]
checks:
- linearizable: {model: register}
- one-leader-per-term
- lost-writes
- converged
- availability: {site: master-0, during: partition, atLeast: 70%}
- availability: {site: master-3, during: partition, atMost: 20%}
  because: requests that fall due just before the line is back are answered in time, no others
- faults-hit
