capstan: 1
name: two-writers
title: A disk is taken from a node that still runs, and two nodes write to it
teaches: |
  ReadWriteOnce is a promise about attachments, not about writes. notes-1 runs on a node that is cut off, and is deleted
  by force. Its successor gets a Multi-Attach error and waits: the lost node has not given the disk back. After six minutes
  (18 s in the profile fast) the controller stops waiting and detaches it by force. These disks do not lock out a node that
  has lost its attachment, so the old notes-1 writes on beside the new one. Only switching the machine off makes it safe.
cluster:
  profile: fast
  masters: 3
  workers: 3
  dns: false
  objects: [statefulset-notes.yaml]
steadyState:
  conditions:
  - all nodes are Ready
  - statefulset notes is rolled out
  after: 60s
timeline:
- isolate: node-of:notes-1
  name: lost
- await: pod notes-1 is Terminating
  within: 40s
- delete: {kind: Pod, name: notes-1, grace: 0s}
- say: The new notes-1 is ContainerCreating, because its disk is attached to the lost node.
- await: pod notes-1 is Running
  within: 40s
- say: The disk was detached by force. Both pods append to one file.
- wait: 3s
- heal: lost
- await: all nodes are Ready
  within: 30s
- wait: 4s
checks:
- one-writer-per-volume: {}
  expect: violated
  because: a forced detachment does not stop the node that has the disk mounted
- claims-keep-volumes
- faults-hit
