capstan: 1
name: erlang-two-leaders
title: A global name in Erlang has two holders during a partition
teaches: |
  Erlang's module `global` gives a name to one process among all connected nodes, so programs use it to choose a leader.
  It asks for no majority. When the leader is cut off, it keeps the name, and the other nodes give the name to one of
  theirs. Only when the network heals does one of the two lose it. Each node names itself after its address on eth0,
  which needs the private pod network.
worlds: [proc]
realImages: true
cluster:
  masters: 1
  workers: 2
  profile: kubernetes
  podNetwork: private
  objects: [erlang.yaml]
steadyState:
  within: 2m
  after: 2m
  conditions:
  # A node's status has its role, and the number of nodes in its cluster.
  # Each begins as a leader, so the true one is known only when the other two follow.
  - pods app=erlang where "cat /tmp/status" prints "follower of 3" = 2
  - pods app=erlang where "cat /tmp/status" prints "leader of 3" = 1
duration: 1s
timeline:
- partition: the pod of app=erlang where "cat /tmp/status" prints "leader of 3" | pods:app=erlang
- await: pods app=erlang where "cat /tmp/status" prints "leader of 1" = 1
  within: 2m
- await: pods app=erlang where "cat /tmp/status" prints "leader of 2" = 1
  within: 2m
- await: pods app=erlang where "cat /tmp/status" prints "leader of *" = 2
- heal
checks:
- faults-hit
