"""Kubernetes' control plane, the worlds that it runs in, and experiments with it.

From lower to higher layers. No layer imports a higher one (tests/test_architecture.py):

    compiled                                                                  builds and finds extension modules
    errors, config, addresses, wire, world/{host,faults,journal,interface}    foundations
    world/sim, world/proc                                                     run hosts in a simulator or as processes
    stream, rpc                                                               requests and streams over the bus
    api                                                                       the kinds of Kubernetes objects
    client                                                                    API client, informers, leader election
    apiserver, controllers, scheduler                                         components, connected by the bus only
    topology                                                                  the hosts of a cluster and their machines
    history, checkers, report                                                 record, check and show a run
    scenario, experiments, campaign                                           break a cluster on purpose, once or often
    cli                                                                       the command line

docs/architecture.md shows how one `create pod` passes through them.
"""

from cluster import compiled
from cluster._moved import install

install()
compiled.select(compiled.PLAIN)
