"""Names the kubelet and the proxy of a node: kubelet-1 runs on worker-1, and kubelet-m1 on master-1."""

import re

NODE_COMPONENTS = ("kubelet", "proxy")
CONTROL_PLANE_ROLE = "node-role.kubernetes.io/control-plane"
"""The key of the label and of the taint that kubeadm gives a master."""
STATIC_PODS = {
    "store": "etcd",
    "apiserver": "kube-apiserver",
    "controller-manager": "kube-controller-manager",
    "scheduler": "kube-scheduler",
}
"""What kubeadm calls the static pod of each of a master's components."""
_NODE_HOST = re.compile(r"(?:kubelet|proxy)-(m?)([0-9]+)")


def host_on(machine: str, component: str) -> str:
    role, _, number = machine.rpartition("-")
    if role == "master" and component in NODE_COMPONENTS:
        return f"{component}-m{number}"
    return f"{component}-{number}"


def host_of_static_pod(pod: str, node: str) -> str:
    """Returns the host that a master's pod of this name stands for, or ""."""
    return next((host_on(node, component) for component, name in STATIC_PODS.items() if pod == f"{name}-{node}"), "")


def kubelet_of(node: str) -> str:
    return host_on(node, "kubelet")


def node_of_host(host: str) -> str:
    """Returns the machine of a kubelet or a proxy, or "" for any other host."""
    match = _NODE_HOST.fullmatch(host)
    if match is None:
        return ""
    return f"master-{match[2]}" if match[1] else f"worker-{match[2]}"
