"""Kubernetes' control plane, the worlds that it runs in, and experiments with it.

From lower to higher layers. No layer imports a higher one (tests/test_architecture.py):

    compiled                                        builds and finds extension modules
    errors, config, addresses, units, wire          foundations, with world/{host,faults,journal,interface}
    documents, images, pki                          YAML and JSON; container images; certificates and keys
    world/sim, world/proc                           run hosts in a simulator or as processes
    stream, rpc                                     requests and streams over the bus
    api                                             the kinds of Kubernetes objects
    client                                          API client, informers, leader election
    apiserver, balancer, controllers, scheduler     components, connected by the bus only
    addons, topology                                the objects of add-ons; the hosts of a cluster and their machines
    history, checkers, report                       record, check and show a run
    scenario, experiments, campaign, failures       break a cluster on purpose, once or often
    labs, maelstrom                                 the course's grader; nodes in any language
    _admin                                          a running cluster as one object, public as `capstan.Cluster`
    gym, ui, testing                                incidents to practise; the live page; the pytest fixture
    cli                                             the command line
    _moved, _legacy                                 the names of earlier releases

docs/architecture.md shows how one `create pod` passes through them.
"""

from cluster import compiled
from cluster._moved import install

install()
compiled.select(compiled.PLAIN)
