"""The admission plugins that need the authorizers."""

from collections.abc import Collection

from cluster.apiserver.admission import certificates, noderestriction, serviceaccount
from cluster.apiserver.admission.review import Plugin
from cluster.apiserver.admission.rolegrants import EscalationCheck
from cluster.apiserver.auth.authenticator import Authenticator
from cluster.pki.csr import requested_groups


def plugins(auth: Authenticator, disabled: Collection[str]) -> list[Plugin]:
    """Without those that are `disabled`."""
    found = (
        serviceaccount.TOKEN_PLUGIN,
        noderestriction.PLUGIN,
        EscalationCheck(auth.is_allowed, auth.rules).plugin(),
        *certificates.CsrAdmission(auth.is_allowed, requested_groups).plugins(),
    )
    return [plugin for plugin in found if plugin.name not in disabled]
