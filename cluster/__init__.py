"""Kubernetes' control plane, the message bus between its components, and the two worlds that they run in.

The control plane:

    api          the kinds of objects, with their schemas, defaults, validation and tables
    apiserver    the way of a request: authentication, authorization, admission, storage and watches
    balancer     the load balancer in front of the apiservers
    controllers  the controller manager: Deployments, DaemonSets, Jobs, endpoints, eviction from failed nodes, and more
    scheduler    binds pods to nodes
    client       the components' API client, with informers, work queues and leader election
    pki          certificates and keys
    addons       the objects of cluster DNS and of the ingress controller
    federation   the kinds and the controllers of a hub over several clusters
    upstream     runs Kubernetes' own programs and etcd as hosts
    own_hosts    runs a function of the user's as a host (`capstan.Host`)

What it runs on:

    world        the interface that both worlds implement: a host with its clock, bus and disk
    bus          messages, requests and streams between hosts, and their ZeroMQ sockets
    faults       the rules that drop or delay a message or fail a disk, and the record of the faults in force
    journal      the records of each host's messages, events and decisions
    sim          the simulator, which runs all hosts in one process on virtual time
    proc         the world of real processes: their disks, sandboxes, network namespaces and volumes
    supervisor   starts, pauses and kills those processes and their containers

Shared parts:

    config       a cluster's spec, timers, addresses and host names
    base         errors, units, YAML, durable files and the build of the compiled cores
    labs         the Raft types that students' solutions import

`topology.py` says which component runs on which machine, and `preloading.py` prepares the components in the process
from which many clusters are forked. Kubelets and proxies are in the package `nodes`, the key-value store is in `store`,
and the tools that break and judge a cluster are in `capstan`.

docs/contributing/architecture.md shows how a partition and a DaemonSet pass through these folders, and
tests/architecture/test_layers.py says which may import which.
"""

import sys

# An installer imports this package for the build backend before it reads `requires-python`, and an older Python would
# fail at the syntax of the next imports. 3.14 gets past this line for Pyodide, and the installer refuses it.
if sys.version_info < (3, 14):
    raise RuntimeError("Capstan needs Python 3.15 or later; get it from python.org, or by `uv python install 3.15`")

from cluster.base import compiled, windows

if compiled.is_own_program():
    from cluster.base.compiled import dataclass_methods

    dataclass_methods.defer()
compiled.select(compiled.PLAIN)
windows.refuse_submodules()
