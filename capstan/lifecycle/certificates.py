"""Makes a cluster's certificates, its keys and its kubeconfig."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from ipaddress import IPv4Network
from pathlib import Path
from typing import TYPE_CHECKING

from capstan.connection.cluster_folder import load_members, load_spec
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.config.addresses import BALANCER, CLUSTER_DOMAIN, host_ip, machine_ip, split_machine
from cluster.config.cluster_names import HUB
from cluster.config.node_hosts import kubelet_of
from cluster.config.spec import ClusterSpec
from cluster.pki import encryption_at_rest
from cluster.pki.names import FRONT_PROXY_CLIENT, KUBELET_CLIENT
from cluster.proc.layout import Layout
from cluster.proc.platform.endpoints import api_url, local_ip
from cluster.topology import masters, members, nodes

if TYPE_CHECKING:
    from cluster.pki.certificate_store import CertificateRequest, CertificateStore

PKI = "pki"
KUBECONFIG = "kubeconfig"
ADMIN = "admin"
DAYS = 365


def _addresses(spec: ClusterSpec, machine: str) -> tuple[str, ...]:
    """Returns a machine's address in 127/8, from which `doctor` reads a lost subnet, and the others that it has."""
    own = machine_ip(spec.subnet, machine)
    return tuple(dict.fromkeys((own, spec.addresses.machine_ip(machine), local_ip(own))))


def certificate_requests(spec: ClusterSpec) -> dict[str, CertificateRequest]:
    """Every certificate that the cluster needs, but for those of its authorities."""
    from cluster.pki.ca import Subject
    from cluster.pki.certificate_store import CertificateRequest

    first = str(IPv4Network(spec.addresses.service_cidr)[1])
    named = ("kubernetes", "kubernetes.default", "kubernetes.default.svc", "localhost", BALANCER)
    inside = (*named, f"kubernetes.default.svc.{CLUSTER_DOMAIN}", first, "127.0.0.1", *_addresses(spec, BALANCER))
    found = {ADMIN: CertificateRequest(Subject("kubernetes-admin", ("system:masters",)))}
    for component in ("kube-controller-manager", "kube-scheduler", "kube-proxy"):
        found[component] = CertificateRequest(Subject(f"system:{component}"))
    for machine in nodes(spec):
        kubelet = Subject(f"system:node:{machine}", ("system:nodes",))
        hosts: tuple[str, ...] = (*_addresses(spec, machine), machine)
        found[kubelet_of(machine)] = CertificateRequest(kubelet, hosts)
    for i, machine in enumerate(masters(spec)):
        hosts = (*_addresses(spec, machine), machine, *inside)
        found[f"apiserver-{i}"] = CertificateRequest(Subject("kube-apiserver"), hosts)
    found[KUBELET_CLIENT] = CertificateRequest(Subject(f"kube-{KUBELET_CLIENT}", ("system:masters",)))
    found[FRONT_PROXY_CLIENT] = CertificateRequest(Subject(FRONT_PROXY_CLIENT))
    if spec.runs_etcd:
        found["etcd-client"] = CertificateRequest(Subject("etcd-client"), ("etcd",))
        for member in members(spec):
            found[member] = CertificateRequest(Subject("etcd"), (host_ip(spec.subnet, member), "etcd"))
    return found


def make_identities(where: Path, spec: ClusterSpec, days: int = DAYS) -> None:
    """Make the certificates that are missing, valid for `days`, and the kubeconfig."""
    from cluster.pki.certificate_store import CertificateStore

    store = CertificateStore(where / PKI)
    made = store.ensure_certificates(where.name, certificate_requests(spec), datetime.now(UTC), days)
    store.ensure_keys()
    if made or not (where / KUBECONFIG).exists() or not (where / KUBECONFIG).stat().st_size:
        write_kubeconfig(where, spec, store)


def certify_workers(where: Path, spec: ClusterSpec, machines: Sequence[str]) -> None:
    """Makes the certificates of workers that join the cluster of a run."""
    numbers = tuple(sorted(split_machine(machine)[1] for machine in machines))
    make_identities(where, replace(spec, workers=len(numbers), worker_numbers=numbers))


def write_kubeconfig(where: Path, spec: ClusterSpec, store: CertificateStore) -> None:
    from cluster.pki.kubeconfig import kubeconfig
    from cluster.pki.names import CA

    if spec.federation is not None:
        return write_federation_kubeconfig(where, spec)
    name = where.name
    servers = {
        name if machine == BALANCER else f"{name}-{machine}": api_url(spec.subnet, machine)
        for machine in (BALANCER, *masters(spec))
    }
    text = kubeconfig(name, servers, store.read_pair(CA).cert, store.read_pair(ADMIN))
    replace_file(where / KUBECONFIG, text.encode(), 0o600, sync=False)
    if (layout := Layout.of(where)).member and name in load_members(layout.world.root):
        write_federation_kubeconfig(layout.world.root)


def write_federation_kubeconfig(hub: Path, hub_spec: ClusterSpec | None = None) -> None:
    """Writes the hub's kubeconfig, which has the context `hub` and one for each member."""
    from cluster.pki.certificate_store import CertificateStore
    from cluster.pki.kubeconfig import of_clusters
    from cluster.pki.names import CA

    clusters, folders = {}, {HUB: Layout.of(hub), **Layout.of(hub).members()}
    for name, spec in {HUB: hub_spec or load_spec(hub), **load_members(hub)}.items():
        store = CertificateStore(folders[name].root / PKI)
        server = api_url(spec.subnet)
        clusters[name] = {name: server}, store.read_pair(CA).cert, store.read_pair(ADMIN)
    replace_file(hub / KUBECONFIG, of_clusters(clusters).encode(), 0o600, sync=False)


def import_keys(where: Path, file: Path) -> None:
    """For `store restore --keys`: give a new cluster the keys that its data is encrypted with."""
    from cluster.pki.certificate_store import ENCRYPTION_FILE, CertificateStore

    encryption_at_rest.read_encryption_config(str(file))
    there = where / PKI / ENCRYPTION_FILE
    if there.exists():
        if there.read_bytes() == file.read_bytes():
            return
        raise UsageError(
            "there are keys already", place=str(there), remedy="merge the keys of both files there", status=1
        )
    CertificateStore(where / PKI).import_encryption_keys(file)
