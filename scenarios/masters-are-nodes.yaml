capstan: 1
name: masters-are-nodes
title: Three of four workers are lost, and the masters count as nodes
teaches: |
  Evictions stop in a small cluster when more than 55 % of a zone's nodes are lost. Under kubeadm the masters are nodes, so
  three lost workers are three of seven, and their pods move to the last worker. In a managed cluster they would be three
  of four, and nothing would move: try `--vary cluster.masterNodes=true,false`.
cluster:
  profile: fast
  masters: 3
  workers: 4
  masterNodes: true
  objects: [deployment-spread.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - deployment web is rolled out
  after: 60s
timeline:
- poweroff: worker-0, worker-1, worker-2
  name: outage
- await: pods app=web on worker-3 = 6
  within: 40s
- heal: outage
- await: all nodes are Ready
  within: 30s
tests: [controller-manager]
checks:
- nodes-get-their-grace
- evicted-by-the-rules
- bound-once
- faults-hit
