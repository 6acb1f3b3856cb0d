capstan: 1
name: nodes-without-quorum
title: Without a quorum a crash is healed, and a reboot is not
teaches: |
  Without a quorum nothing can be changed, and yet the application heals a crash: a kubelet restarts containers from what it
  has in memory. A reboot takes that memory. The new kubelet cannot ask which pods it should run, so it starts none, and the
  application is down until the quorum is back. All that time the API has the pods as Ready. Each kubelet reports the
  restarts afterwards.
cluster:
  profile: fast
  masters: 3
  workers: 2
  objects: [deployment-nginx.yaml]
workload:
  type: http
  clients: 2
  rate: 5
  options: {service: nginx}
steadyState:
  conditions:
  - all nodes are Ready
  - deployment nginx is rolled out
  after: 60s
timeline:
- poweroff: master-0, master-1
  name: outage
- await: store has no leader
  within: 10s
- await: store is writable
  within: 3s
  expect: never
- restart: pods:app=nginx
- wait: 1s
- await: operations answering >= 20
  within: 10s
- poweroff: workers
  name: reboot
- wait: 1s
- heal: reboot
- await: operations answering >= 1
  within: 8s
  expect: never
- heal: outage
- await: operations answering >= 20
  within: 30s
- await: pods app=nginx restarts = 4
  within: 10s
checks:
- availability: {within: 5s}
  expect: violated
  because: after the reboot nothing answers until the quorum is back
- one-incarnation
- bound-once
- faults-hit
