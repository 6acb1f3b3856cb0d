"""What runs beside the control plane: on the workers, between their pods, and in the pretend cloud.

kubelet          runs and probes a node's pods, evicts them under pressure, and sends the node's heartbeat
runtime          the container runtimes, and the programs of the built-in images
images           loads, pulls, builds and stores images
container_model  reads from a manifest what a container does in the simulator
proxy            kube-proxy, which makes forwarding rules from Services
network          the addresses of pods, and the data path that carries their traffic under faults and NetworkPolicies
addons           the programs in the pods of add-ons: cluster DNS and the ingress controller
cloud            the pretend cloud with its load balancers
"""

from cluster.base import windows

windows.refuse()
