capstan: 1
name: consul-gossip
title: Consul takes a server for alive as long as its UDP gets through
teaches: |
  Consul's agents probe each other by gossip over UDP, while Raft and all requests use TCP. A server that loses only TCP
  can do no work, and yet every list of members shows it as alive. Only when it loses UDP too do the others declare it
  failed. The servers find their own addresses, which needs the private pod network: Consul looks for exactly one
  private address among its interfaces.
worlds: [proc]
realImages: true
cluster:
  masters: 1
  workers: 2
  profile: kubernetes
  podNetwork: private
  objects: [consul.yaml]
steadyState:
  within: 2m
  after: 2m
  conditions:
  - pods app=consul where "consul members | grep -c alive" prints 3 = 3
  - pods app=consul where "consul operator raft list-peers | grep -c true" prints 3 = 3
timeline:
- partition: pod:consul-2 | pods:app=consul
  kinds: tcp.*
  name: tcp
- wait: 20s       # about three times as long as Consul needs to declare a silent member failed
- await: pod consul-2 prints "leader_addr =" for "consul info"
- await: pods app=consul where "consul members | grep -c alive" prints 3 = 3
  within: 10s
- partition: pod:consul-2 | pods:app=consul
  kinds: udp.data
  name: udp
- await: pods app=consul where "consul members" prints "consul-2 * failed *" = 2
  within: 1m
- heal
checks:
- faults-hit
