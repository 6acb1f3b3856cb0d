"""What runs beside the control plane: on the workers, between their pods, and in the pretend cloud.

    _kubelet    runs the pods that are bound to its node, and reports their status
    _runtime    the runtimes that start containers, their interface, and the programs of the built-in images
    _proxy      kube-proxy, which makes forwarding rules from Services
    _network    the addresses of pods, and the data path that carries their connections
    _addons     the programs in the pods of add-ons: cluster DNS and the ingress controller
    _cloud      the pretend cloud with its load balancers

These wings are private, like those of `cluster`. The folder `proxy` holds only the public module that a lab imports.
"""

from cluster.base import windows

windows.refuse()
