"""ResourceQuota: what a request would use, whether the quotas allow it, and their new status.

The quotas are written in the transaction of the object that uses them.
Source: Kubernetes, apiserver/pkg/admission/plugin/resourcequota.
"""

from collections.abc import Mapping, Sequence
from fractions import Fraction

from cluster.api import quota_usage
from cluster.api.meta import Object, name_of
from cluster.apiserver.admission.review import CREATE, UPDATE, Review
from cluster.journal.decisions.values import subject_of

HANDLED_ON_UPDATE = ("Service", "PersistentVolumeClaim")


def handles(review: Review) -> bool:
    """Whether a request can use anything: a creation, or a change of what may grow."""
    if review.subresource == "resize":
        return True
    if review.subresource or not review.kind.namespaced:
        return False
    return review.operation == CREATE or (review.operation == UPDATE and review.kind.key in HANDLED_ON_UPDATE)


def charge_quotas(review: Review, quotas: Sequence[Object]) -> list[Object]:
    """Those of a namespace's quotas that change, with what the request uses added to status.used. Forbidden when one is
    exceeded, when a pod does not specify what it needs, or when the quota's status is not known yet."""
    assert review.obj is not None
    delta = quota_usage.object_usage(review.kind, review.obj)
    if review.old is not None:
        for name, amount in quota_usage.object_usage(review.kind, review.old).items():
            delta[name] = delta.get(name, Fraction(0)) - amount
    delta = {name: amount for name, amount in delta.items() if amount}
    found = []
    for quota in sorted(quotas, key=name_of):
        if not quota_usage.matches_scopes(quota, review.kind, review.obj):
            continue
        hard = quota_usage.parse_amounts((quota.get("spec") or {}).get("hard"))
        if review.kind.key == "Pod" and review.operation == CREATE:
            missing = quota_usage.missing_resources(hard, review.obj)
            if missing:
                text = f"failed quota: {name_of(quota)}: must specify {missing}"
                raise review.forbidden(text, field="spec.containers", rule=subject_of("ResourceQuota", quota))
        requested = {name: amount for name, amount in delta.items() if name in hard}
        if requested:
            found.append(_used(review, quota, requested))
    return found


def _used(review: Review, quota: Object, requested: Mapping[str, Fraction]) -> Object:
    name, status = name_of(quota), quota.get("status") or {}
    hard, used = quota_usage.parse_amounts(status.get("hard")), quota_usage.parse_amounts(status.get("used"))
    unknown = sorted(each for each in requested if each not in hard or each not in used)
    if unknown:
        raise review.forbidden(f"status unknown for quota: {name}, resources: {','.join(unknown)}")
    over = [each for each in sorted(requested) if requested[each] > 0 and used[each] + requested[each] > hard[each]]
    if over:
        text = (
            f"exceeded quota: {name}, requested: {_pretty(requested, over)}, used: {_pretty(used, over)}, "
            f"limited: {_pretty(hard, over)}"
        )
        raise review.forbidden(text, rule=subject_of("ResourceQuota", quota))
    new = {each: max(amount + requested.get(each, 0), Fraction(0)) for each, amount in used.items()}
    return {**quota, "status": {**status, "used": quota_usage.format_amounts(new)}}


def _pretty(amounts: Mapping[str, Fraction], names: Sequence[str]) -> str:
    return ",".join(f"{name}={quota_usage.format_amount(name, amounts[name])}" for name in names)
