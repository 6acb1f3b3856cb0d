"""What `up` installs for cluster DNS: the Deployment and the Service kube-dns, and their rights."""

from __future__ import annotations

import asyncio
import re
import sys
from pathlib import Path
from typing import Any

from cluster.addresses import DNS_PORT, dns_ip, name_servers
from cluster.api.meta import name_of, namespace_of
from cluster.client.client import Client
from cluster.config import ClusterSpec
from cluster.errors import StatusError, UsageError
from cluster.world.proc.network import seccomp

Object = dict[str, Any]
NAME, NAMESPACE, ROLE = "kube-dns", "kube-system", "capstan:kube-dns"
RBAC = "rbac.authorization.k8s.io"
LIMIT = 10.0
"""Seconds for an apiserver to take the objects."""


def upstream_servers(option: str) -> str:
    """IP[:PORT],... of --dns-upstream, which may be the full path of a resolv.conf."""
    if option.startswith("/"):
        text = Path(option).read_text(errors="replace") if Path(option).is_file() else ""
        found = re.findall(r"^nameserver\s+([\d.]+)(?!\S)", text, re.MULTILINE)
        if not found:
            raise UsageError(f"{option} names no IPv4 server", place="--dns-upstream", remedy="IP[:PORT], or ''")
        option = ",".join(found)
    name_servers(option, "--dns-upstream")
    return option


async def install_dns(client: Client, spec: ClusterSpec) -> None:
    """Objects that exist stay as they are, but for the upstream servers. A cluster is of use without names, so a
    failure is a warning."""
    try:
        async with asyncio.timeout(LIMIT):
            await asyncio.gather(*(_create(client, each) for each in (*_rights(), _service(spec))))
            deployment = _deployment(spec)
            if not await _create(client, deployment):
                env = deployment["spec"]["template"]["spec"]["containers"][0]["env"]
                patch = {"spec": {"template": {"spec": {"containers": [{"name": NAME, "env": env}]}}}}
                await client.patch("Deployment", NAME, patch, namespace=NAMESPACE, type="strategic")
    except (StatusError, TimeoutError) as error:
        why = str(error) or "no apiserver answers"
        print(f"warning: kube-dns is not installed: {why}; the next `up` tries again", file=sys.stderr)
    if why := seccomp.unavailable():
        remedy = "use $NAME_SERVICE_HOST, or see docs/dns.md"
        print(f"warning: in pods only nslookup finds the cluster's names: {why}; {remedy}", file=sys.stderr)


async def _create(client: Client, obj: Object) -> bool:
    """False if it was there."""
    while True:
        try:
            await client.create(obj)
        except StatusError as error:
            if error.retry or error.reason == "Timeout":
                await asyncio.sleep(0.05)
                continue
            # A Service that exists is refused for its address first.
            if not (await client.list(obj["kind"], namespace_of(obj), fields=f"metadata.name={name_of(obj)}"))["items"]:
                raise
            return False
        return True


def _object(version: str, kind: str, **fields: Any) -> Object:
    place = {"name": ROLE} if kind.startswith("Cluster") else {"name": NAME, "namespace": NAMESPACE}
    return {"apiVersion": version, "kind": kind, "metadata": {**place, "labels": {"k8s-app": NAME}}, **fields}


def _rights() -> list[Object]:
    kinds = {"": "services", "discovery.k8s.io": "endpointslices"}
    rules = [{"apiGroups": [group], "resources": [kind], "verbs": ["list", "watch"]} for group, kind in kinds.items()]
    role = {"apiGroup": RBAC, "kind": "ClusterRole", "name": ROLE}
    account = {"kind": "ServiceAccount", "name": NAME, "namespace": NAMESPACE}
    return [
        _object("v1", "ServiceAccount"),
        _object(f"{RBAC}/v1", "ClusterRole", rules=rules),
        _object(f"{RBAC}/v1", "ClusterRoleBinding", roleRef=role, subjects=[account]),
    ]


def _ports(field: str) -> list[Object]:
    return [
        {"name": "dns", "protocol": "UDP", field: DNS_PORT},
        {"name": "dns-tcp", "protocol": "TCP", field: DNS_PORT},
    ]


def _service(spec: ClusterSpec) -> Object:
    fields = {"clusterIP": dns_ip(spec.subnet), "selector": {"k8s-app": NAME}, "ports": _ports("port")}
    return _object("v1", "Service", spec=fields)


def _deployment(spec: ClusterSpec) -> Object:
    container = {
        "name": NAME,
        "image": f"{NAME}:1",
        "env": [{"name": "DNS_UPSTREAM", "value": upstream_servers(spec.dns_upstream)}],
        "ports": _ports("containerPort"),
        "resources": {"requests": {"cpu": "0", "memory": "0"}},  # so that other pods are placed as without it
    }
    pod = {"serviceAccountName": NAME, "dnsPolicy": "Default", "containers": [container]}
    template = {"metadata": {"labels": {"k8s-app": NAME}}, "spec": pod}
    selector, replicas = {"matchLabels": {"k8s-app": NAME}}, 2 if spec.workers > 1 else 1
    return _object("apps/v1", "Deployment", spec={"replicas": replicas, "selector": selector, "template": template})
