"""Creates the default roles and bindings when an apiserver starts, and restores what they lack.

Source: Kubernetes, "Auto-reconciliation": missing rules and subjects are added again, additions stay; objects with the
annotation rbac.authorization.kubernetes.io/autoupdate: "false" are left alone.
"""

import asyncio
from collections.abc import Iterable, Iterator, Sequence

from cluster.api.kinds import KINDS
from cluster.api.meta import Object, key_of
from cluster.apiserver.auth.controllerroles import BINDINGS, CLUSTER_BINDINGS, CONTROLLERS, ROLES, account
from cluster.apiserver.auth.controllerroles import controller_rules as _of_controller
from cluster.apiserver.auth.defaultroles import AGGREGATE, AGGREGATED, CLUSTER_ROLES, LABELS, RBAC
from cluster.apiserver.auth.escalation import uncovered_rules
from cluster.apiserver.auth.rbac import parse_rule, rule_to_object, rules_of
from cluster.apiserver.registry.strategy import default_and_validate, prepare_create, prepare_update
from cluster.apiserver.storage.cacher import Cacher
from cluster.apiserver.storage.objects import ObjectStorage, encode
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError
from cluster.world.host import Host
from store.mvcc.values import Compare, Op, Put

AUTOUPDATE = "rbac.authorization.kubernetes.io/autoupdate"
API_VERSION = f"{RBAC}/v1"
DEFAULTS = "kubernetes.io/bootstrapping"


def bootstrap_objects() -> list[Object]:
    """All default roles and bindings, roles first."""
    made = [_role(name, list(rules), LABELS.get(name, "")) for name, rules in CLUSTER_ROLES.items()]
    made += [_aggregated(name) for name in AGGREGATED]
    made += [_role(f"system:controller:{name}", list(_of_controller(name))) for name in CONTROLLERS]
    for (namespace, name), rules in ROLES.items():
        made.append({**_object("Role", name, namespace), "rules": list(rules)})
    for name, (role, subjects) in _cluster_bindings():
        made.append(_binding("ClusterRoleBinding", name, ("ClusterRole", role), subjects))
    for (namespace, name), (role, subjects) in BINDINGS.items():
        made.append(_binding("RoleBinding", name, ("Role", role), subjects, namespace))
    return made


def _cluster_bindings() -> Iterator[tuple[str, tuple[str, tuple[Object, ...]]]]:
    yield from CLUSTER_BINDINGS.items()
    for name in CONTROLLERS:
        yield f"system:controller:{name}", (f"system:controller:{name}", (account(name),))


def _object(kind: str, name: str, namespace: str = "", label: str = "") -> Object:
    labels = {DEFAULTS: "rbac-defaults"}
    if label:
        labels[label] = "true"
    meta: Object = {"name": name, "annotations": {AUTOUPDATE: "true"}, "labels": labels}
    if namespace:
        meta["namespace"] = namespace
    return {"apiVersion": API_VERSION, "kind": kind, "metadata": meta}


def _role(name: str, rules: list[Object], label: str = "") -> Object:
    return {**_object("ClusterRole", name, label=label), "rules": rules}


def _aggregated(name: str) -> Object:
    """edit is aggregated to admin, and view to edit, by their labels."""
    word, parts = AGGREGATED[name]
    above = {"edit": "admin", "view": "edit"}.get(name, "")
    rules = [rule for part in parts for rule in CLUSTER_ROLES[f"system:aggregate-to-{part}"]]
    role = _role(name, rules, AGGREGATE + above if above else "")
    return {**role, "aggregationRule": {"clusterRoleSelectors": [{"matchLabels": {AGGREGATE + word: "true"}}]}}


def _binding(kind: str, name: str, role: tuple[str, str], subjects: Iterable[Object], namespace: str = "") -> Object:
    ref = {"apiGroup": RBAC, "kind": role[0], "name": role[1]}
    made = {**_object(kind, name, namespace), "roleRef": ref}
    return {**made, "subjects": [dict(subject) for subject in subjects]} if subjects else made


def reconcile_object(wanted: Object, there: Object) -> Object | None:
    """`there` with what it lacks of `wanted`; None if nothing is missing, or it is not updated automatically."""
    if (there["metadata"].get("annotations") or {}).get(AUTOUPDATE) != "true":
        return None
    if "roleRef" in wanted:
        if there.get("roleRef") != wanted["roleRef"]:
            return None  # it is immutable, and was created like this on purpose
        have = there.get("subjects") or []
        lacks = [subject for subject in wanted.get("subjects") or () if subject not in have]
        return {**there, "subjects": [*have, *lacks]} if lacks else None
    if "aggregationRule" in wanted:
        if there.get("aggregationRule") == wanted["aggregationRule"]:
            return None  # its rules are written by the aggregation controller
        return {**there, "aggregationRule": wanted["aggregationRule"]}
    missing = uncovered_rules(rules_of(there), map(parse_rule, wanted.get("rules") or ()))
    if not missing:
        return None
    return {**there, "rules": [*(there.get("rules") or ()), *map(rule_to_object, missing)]}


BATCH_SIZE = 100
"""Objects in one transaction (etcd allows 128 operations)."""
PAUSE = 0.2
"""Seconds between tries while the store does not answer."""


class BootstrapRoles:
    def __init__(self, host: Host, storage: ObjectStorage, cache: WatchCache, cacher: Cacher, timeout: float) -> None:
        self._host = host
        self._storage = storage
        self._cache = cache
        self._cacher = cacher
        self._timeout = timeout
        self.ready = False

    async def run(self) -> None:
        """Until all of them are up to date. Without changes nothing is sent to the store."""
        while wanted := self._missing():
            try:
                for at in range(0, len(wanted), BATCH_SIZE):
                    await self._write(wanted[at : at + BATCH_SIZE])
            except (StatusError, TimeoutError) as error:
                self._host.note(
                    "default-roles", {"error": str(error) or "the watch cache does not have the new roles yet"}
                )
                await asyncio.sleep(PAUSE)
        self.ready = True

    def _missing(self) -> list[tuple[Object, int]]:
        """The objects to write, each with its current revision (0: it does not exist)."""
        found: list[tuple[Object, int]] = []
        for obj in bootstrap_objects():
            kind = KINDS[obj["kind"]]
            stored = self._cache.get(kind.key, key_of(obj))
            if stored is None:
                made = prepare_create(kind, obj, self._host.clock.now(), self._host.rng)
                found.append((default_and_validate(kind, made), 0))
            elif (better := reconcile_object(obj, stored.obj)) is not None:
                outcome = prepare_update(kind, stored.obj, better)
                if outcome.obj is not None:
                    found.append((outcome.obj, stored.revision))
        return found

    async def _write(self, wanted: Sequence[tuple[Object, int]]) -> None:
        """Write all of them; or none, if another apiserver was first: then wait for its objects."""
        compares = [Compare(_key(obj), "mod", "=", revision) for obj, revision in wanted]
        puts: Iterable[Op] = [Put(_key(obj), encode(obj)) for obj, _ in wanted]
        result = await self._storage.store.txn(compares, list(puts), [], timeout=self._timeout)
        async with asyncio.timeout(self._timeout):
            await self._cacher.wait_for_revision(result.revision)


def _key(obj: Object) -> bytes:
    meta = obj["metadata"]
    return KINDS[obj["kind"]].storage_key(meta.get("namespace") or "", meta["name"]).encode()
