"""Limits and functions of the control plane that earlier releases offered, and that the product no longer uses."""

from collections.abc import Awaitable, Callable
from typing import Any

from cluster._kubernetes.api.field_errors import Errors, FieldError
from cluster._kubernetes.api.kinds import Kind
from cluster._kubernetes.api.meta import Object
from cluster._kubernetes.apiserver.admission.mutating_policies import POLICY
from cluster._kubernetes.apiserver.admission.review import Sources
from cluster._kubernetes.apiserver.admission.webhooks import Webhook
from cluster._kubernetes.apiserver.apiextensions import cel_rules
from cluster._kubernetes.apiserver.auth.attributes import ACCOUNT
from cluster._kubernetes.apiserver.auth.tokens import LEGACY, LEGACY_ISSUER
from cluster._kubernetes.apiserver.call import Call
from cluster._kubernetes.apiserver.outbound.webhook_calls import WebhookEndpoint, endpoint_of
from cluster._kubernetes.apiserver.storage.watch_cache import VersionedObject
from cluster._kubernetes.scheduler.infos import NodeInfo
from cluster._kubernetes.scheduler.snapshot import Snapshot

MAX_MATCH_CONDITIONS = 64


MAX_STABILIZATION_SECONDS, MAX_PERIOD_SECONDS = 3600, 1800


EPHEMERAL_CONTAINERS_FIELD = "spec.ephemeralContainers"


FORBIDDEN_FIELDS = (
    *("ports", "livenessProbe", "readinessProbe", "startupProbe"),
    *("lifecycle", "resources", "resizePolicy", "restartPolicy"),
)
"""Of ephemeral containers: the pod must not depend on them."""


Newest = Callable[[Kind, str, Call], Awaitable[VersionedObject | None]]


def to_cel_value(plain: Any) -> Any:
    """Returns a value of JSON as expressions take it, which is unchanged."""
    return plain


def syntax_errors(policy: Object) -> list[FieldError]:
    """Returns the errors of the expressions of a policy that is valid otherwise."""
    from cluster._kubernetes.apiserver.admission.expressions import CHECKS  # slow to import, and rarely needed

    errors = Errors()
    CHECKS[POLICY](policy, errors)
    return errors.found


def cel_rule_errors(definition: Object) -> list[FieldError]:
    """CEL rules in the schemas of a definition that do not compile."""
    errors = Errors()
    cel_rules.check_definition(definition, errors)
    return errors.found


def legacy_claims(sa: Object, secret: Object) -> Object:
    """The same in a Secret of type kubernetes.io/service-account-token: valid until Secret or account are deleted."""
    meta = sa["metadata"]
    return {
        "iss": LEGACY_ISSUER,
        LEGACY + "namespace": meta["namespace"],
        LEGACY + "secret.name": secret["metadata"]["name"],
        LEGACY + "service-account.name": meta["name"],
        LEGACY + "service-account.uid": meta["uid"],
        "sub": f"{ACCOUNT}{meta['namespace']}:{meta['name']}",
    }


class Constraint:
    def occupied(self: Any, snapshot: Snapshot) -> dict[str, NodeInfo]:
        """On other nodes `count` is 0."""
        return {node.name: node for node, _ in snapshot.candidates(self.selector)}


def resolve_endpoint(hook: Webhook, sources: Sources) -> WebhookEndpoint:
    """Returns the place of the first call to a webhook. Raises ValueError if there is none."""
    return endpoint_of(hook.target, sources)
