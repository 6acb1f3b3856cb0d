"""The user that a host on the bus is: components have Kubernetes' names, the command line is the administrator."""

from collections.abc import Mapping
from functools import lru_cache

from cluster.apiserver.auth.attributes import (
    AUTHENTICATED,
    MANAGER,
    MASTERS,
    NODE,
    NODES,
    UserInfo,
    service_account_user,
)
from cluster.config.node_hosts import node_of_host
from cluster.faults.rules import POD

ADMIN = UserInfo("kubernetes-admin", (MASTERS, AUTHENTICATED))
APISERVER = UserInfo("system:apiserver", (MASTERS, AUTHENTICATED))
_COMPONENTS: Mapping[str, UserInfo] = {
    "controller-manager": UserInfo(MANAGER, (AUTHENTICATED,)),
    "scheduler": UserInfo("system:kube-scheduler", (AUTHENTICATED,)),
    "proxy": UserInfo("system:kube-proxy", (AUTHENTICATED,)),
    "apiserver": APISERVER,
}


@lru_cache(maxsize=4096)
def user_of_host(name: str) -> UserInfo:
    """kubelet-1 is system:node:worker-1 (`cluster.topology` puts it there). A simulated pod has its
    namespace's default ServiceAccount."""
    if name.startswith(POD):
        return service_account_user(name.split("/")[1], "default")
    component, dash, number = name.rpartition("-")
    node = node_of_host(name)
    if node and component == "kubelet":
        return UserInfo(f"{NODE}{node}", (NODES, AUTHENTICATED))
    if node or (dash and number.isdecimal()):
        return _COMPONENTS.get(component, ADMIN)
    return ADMIN


def is_component(name: str) -> bool:
    """Returns whether the host is a kubelet, a proxy, a scheduler or a controller manager."""
    user = user_of_host(name)
    return user is not ADMIN and user is not APISERVER and not name.startswith(POD)
