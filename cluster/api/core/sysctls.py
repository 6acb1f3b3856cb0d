"""Says to which of a pod's namespaces a kernel parameter belongs, and which parameters every pod may set."""

SAFE_SYSCTLS = (
    *("kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.tcp_syncookies"),
    *("net.ipv4.ping_group_range", "net.ipv4.ip_unprivileged_port_start", "net.ipv4.ip_local_reserved_ports"),
    *("net.ipv4.tcp_keepalive_time", "net.ipv4.tcp_fin_timeout", "net.ipv4.tcp_keepalive_intvl"),
    *("net.ipv4.tcp_keepalive_probes", "net.ipv4.tcp_rmem", "net.ipv4.tcp_wmem"),
)
_OF_IPC = (
    *("kernel.sem", "kernel.shm", "kernel.shmall", "kernel.shmmax", "kernel.shmmni", "kernel.shm_rmid_forced"),
    *("kernel.msg", "kernel.msgmax", "kernel.msgmnb", "kernel.msgmni"),
)


def is_of_network(name: str) -> bool:
    return _dotted(name).startswith("net.")


def is_of_ipc(name: str) -> bool:
    return _dotted(name) in _OF_IPC or _dotted(name).startswith("fs.mqueue.")


def is_namespaced(name: str) -> bool:
    return is_of_network(name) or is_of_ipc(name)


def patterns_in(text: str) -> list[str]:
    """Splits a kubelet's list of allowed parameters. Each is a name, or the beginning of names with a `*`."""
    return [_dotted(each.strip()) for each in text.split(",") if each.strip()]


def is_allowed(name: str, unsafe: str) -> bool:
    """Returns whether a kubelet with this list of allowed `unsafe` parameters lets a pod set one."""
    name, patterns = _dotted(name), (*SAFE_SYSCTLS, *patterns_in(unsafe))
    return is_namespaced(name) and any(name.startswith(p[:-1]) if p.endswith("*") else name == p for p in patterns)


def _dotted(name: str) -> str:
    return name.replace("/", ".")
