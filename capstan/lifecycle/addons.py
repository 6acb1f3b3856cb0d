"""Cluster DNS for `up`: the option --dns-upstream, and the installation of kube-dns."""

import re
from pathlib import Path

from capstan.output.notices import notice
from cluster.addons import kube_dns
from cluster.addons.install import install
from cluster.addons.workload import Object
from cluster.base.documents import encoding
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client
from cluster.config.addresses import name_servers
from cluster.config.spec import ClusterSpec


def upstream_servers(option: str) -> str:
    """IP[:PORT],... of --dns-upstream, which may be the full path of a resolv.conf."""
    if option.startswith("/"):
        text = encoding.decode(Path(option).read_bytes(), option, "replace") if Path(option).is_file() else ""
        found = re.findall(r"^nameserver\s+([\d.]+)(?!\S)", text, re.MULTILINE)
        if not found:
            raise UsageError(f"{option} names no IPv4 server", place="--dns-upstream", remedy="IP[:PORT], or ''")
        option = ",".join(found)
    name_servers(option, "--dns-upstream")
    return option


async def install_or_warn(client: Client, name: str, objects: list[Object]) -> None:
    """A cluster is of use without an add-on."""
    try:
        await install(client, objects)
    except (StatusError, TimeoutError) as error:
        why = str(error) or "no apiserver answers"
        notice(f"warning: {name} is not installed: {why}; the next `up` tries again")


def upstream_of(spec: ClusterSpec) -> str:
    """Returns the upstream servers by the addresses at which the pods of kube-dns reach them."""
    try:
        upstream = upstream_servers(spec.dns_upstream)
    except UsageError:  # the machine has lost its network since the cluster was made
        notice(f"warning: pods find no names outside of the cluster, because {spec.dns_upstream} names no IPv4 server")
        return ""
    return ",".join(map(spec.addresses.as_pods_reach, upstream.split(","))) if spec.runtime == "container" else upstream


async def install_dns(client: Client, spec: ClusterSpec) -> None:
    from cluster.proc.network import seccomp

    await install_or_warn(client, kube_dns.NAME, kube_dns.objects(spec, upstream_of(spec)))
    if why := seccomp.unavailable():
        remedy = "use $NAME_SERVICE_HOST, or see docs/reference/containers.md#without-namespaces-the-runtime-process"
        notice(f"warning: in pods only nslookup finds the cluster's names: {why}; {remedy}")
