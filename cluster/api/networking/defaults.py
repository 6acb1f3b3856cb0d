"""Defaults of NetworkPolicies (Kubernetes: pkg/apis/networking/v1/defaults.go)."""

from cluster.api.meta import Object


def _network_policy_spec(spec: Object) -> None:
    """Ingress always, Egress if there are rules for it (Kubernetes: SetDefaults_NetworkPolicy)."""
    if spec.get("policyTypes", []) == []:
        spec["policyTypes"] = ["Ingress", "Egress"] if spec.get("egress") else ["Ingress"]


DEFAULTS = {"NetworkPolicySpec": _network_policy_spec}
