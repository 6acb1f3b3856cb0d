"""What a pod's spec says about a container's namespaces: its names, its user and its rights."""

from cluster.api.meta import name_of, namespace_of
from cluster.config.addresses import CLUSTER_DOMAIN
from nodes.kubelet.observed_state import Object
from nodes.kubelet.pod_dns import hostname_environment, resolver_environment
from nodes.runtime.interface import Isolation


def isolation_of(pod: Object, container: Object, node: str, cluster_dns: str) -> Isolation:
    spec = pod.get("spec") or {}
    own = container.get("securityContext") or {}
    security = {**(spec.get("securityContext") or {}), **{key: v for key, v in own.items() if v is not None}}
    capabilities = own.get("capabilities") or {}
    add, drop = (tuple(n.upper().removeprefix("CAP_") for n in capabilities.get(k) or ()) for k in ("add", "drop"))
    short = spec.get("hostname") or name_of(pod)[:63].rstrip("-.")
    hostname = node if spec.get("hostNetwork") else hostname_environment(pod).get("HOSTNAME") or short
    full = f"{short}.{spec['subdomain']}.{namespace_of(pod)}.svc.{CLUSTER_DOMAIN}" if spec.get("subdomain") else ""
    names = (full, short) if full and not spec.get("hostnameOverride") and not spec.get("hostNetwork") else (hostname,)
    aliases = [(each.get("ip", ""), tuple(each.get("hostnames") or ())) for each in spec.get("hostAliases") or ()]
    resolver = resolver_environment(pod, cluster_dns)
    first, more = resolver.get("CAPSTAN_NAMESERVER"), (spec.get("dnsConfig") or {}).get("nameservers") or ()
    return Isolation(
        hostname=hostname,
        hosts=(("", names), *(alias for alias in aliases if all(alias))),
        name_servers=(first,) if first else (),
        more_servers=tuple(more),
        search=resolver.get("CAPSTAN_DNS_SEARCH", ""),
        options=resolver.get("CAPSTAN_DNS_OPTIONS", ""),
        user=security.get("runAsUser"),
        group=security.get("runAsGroup"),
        non_root=bool(security.get("runAsNonRoot")),
        read_only_root=bool(own.get("readOnlyRootFilesystem")),
        add=add,
        drop=drop,
        share_pids=bool(spec.get("shareProcessNamespace")),
        pids_of=container.get("targetContainerName") or "",
        stop_signal=(container.get("lifecycle") or {}).get("stopSignal") or "",
        message_path=container.get("terminationMessagePath") or "",
        message_from_log=container.get("terminationMessagePolicy") == "FallbackToLogsOnError",
        sysctls=tuple((each["name"], each.get("value", "")) for each in security.get("sysctls") or ()),
        host_ports=() if spec.get("hostNetwork") else _host_ports(spec),
        privileged=bool(own.get("privileged")),
    )


def _host_ports(spec: Object) -> tuple[tuple[str, int, int, str], ...]:
    containers = (*(spec.get("initContainers") or ()), *(spec.get("containers") or ()))
    ports = (port for each in containers for port in each.get("ports") or () if port.get("hostPort"))
    return tuple(
        (port.get("protocol") or "TCP", port["hostPort"], port["containerPort"], port.get("hostIP") or "")
        for port in ports
    )
