"""Writes the text of /etc/hosts, for a pod and for a node."""

from collections.abc import Iterable, Sequence

_LOCALHOST = (("127.0.0.1", ("localhost",)), ("::1", ("localhost", "ip6-localhost", "ip6-loopback")))


def hosts_text(entries: Iterable[tuple[str, Sequence[str]]] = ()) -> str:
    """Returns the lines for localhost, and one for each address with its names."""
    return "".join("\t".join((address, *names)) + "\n" for address, names in (*_LOCALHOST, *entries))


def pod_hosts_text(entries: Iterable[tuple[str, Sequence[str]]], *, host_network: bool) -> str:
    """Adds the first line by which programs know a kubelet's file."""
    return f"# Kubernetes-managed hosts file{' (host network)' * host_network}.\n{hosts_text(entries)}"
