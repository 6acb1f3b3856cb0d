"""A pod's host name, and what Kubernetes writes to its resolv.conf, as variables for the runtime."""

from cluster.api.meta import name_of, namespace_of
from cluster.config.addresses import CLUSTER_DOMAIN
from nodes.kubelet.observed_state import Object


def resolver_environment(pod: Object, cluster_dns: str) -> dict[str, str]:
    """What is left out stays as on the machine. Only the first name server is used."""
    spec = pod.get("spec") or {}
    policy, own = spec.get("dnsPolicy") or "ClusterFirst", spec.get("dnsConfig") or {}
    server = next(iter(own.get("nameservers") or ()), "") if policy == "None" else ""
    search = list(own.get("searches") or ())
    options = {option.get("name", ""): option.get("value") for option in own.get("options") or ()}
    if cluster_dns and (
        policy == "ClusterFirstWithHostNet" or (policy == "ClusterFirst" and not spec.get("hostNetwork"))
    ):
        server = cluster_dns
        search = [f"{namespace_of(pod)}.svc.{CLUSTER_DOMAIN}", f"svc.{CLUSTER_DOMAIN}", CLUSTER_DOMAIN, *search]
        options = {"ndots": "5", **options}
    variables = {
        "CAPSTAN_NAMESERVER": server,
        "CAPSTAN_DNS_SEARCH": " ".join(dict.fromkeys(search)),
        "CAPSTAN_DNS_OPTIONS": " ".join(f"{name}:{value}" if value else name for name, value in options.items()),
    }
    return {name: value for name, value in variables.items() if value or server}


def hostname_environment(pod: Object) -> dict[str, str]:
    """Empty if the host name is the pod's name."""
    spec = pod.get("spec") or {}
    name = spec.get("hostnameOverride") or spec.get("hostname")
    if spec.get("setHostnameAsFQDN") and spec.get("subdomain"):
        name = f"{name or name_of(pod)}.{spec['subdomain']}.{namespace_of(pod)}.svc.{CLUSTER_DOMAIN}"
    return {"HOSTNAME": name} if name else {}
