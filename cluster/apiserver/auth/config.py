"""The configuration of authentication."""

from dataclasses import dataclass

ISSUER = "https://kubernetes.default.svc.cluster.local"


@dataclass(frozen=True, slots=True)
class AuthConfig:
    """Files are PEM, except for `token_file` (token,user,uid,groups). With this configuration an apiserver authorizes
    by Node and RBAC, and has the default roles."""

    signing_key: str
    """Of ServiceAccounts' tokens."""
    issuer: str = ISSUER
    token_file: str = ""
    anonymous: bool = True
    """Whether requests without credentials are served, as system:anonymous (Kubernetes: --anonymous-auth)."""
