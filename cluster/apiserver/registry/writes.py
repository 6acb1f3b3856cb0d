"""create, update, patch, delete and the subresources: each write is prepared, admitted and committed as one
transaction.

`strategy.py` and `subresources.py` decide what becomes of an object, `admission/controller.py` whether it may, and
`ObjectStorage.commit` writes it on condition that the object has not changed; else all of it is repeated.

An update starts from the cache, which may be out of date. An error, or "nothing to do", that was decided on a cached
object is therefore decided again on the store's (Kubernetes: GuaranteedUpdate).
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import (
    Object,
    deleting,
    dict_or_empty,
    key_of,
    name_of,
    namespace_of,
    revision_of,
    timestamp,
)
from cluster.api.patching import managed_fields
from cluster.api.patching.managed_fields import Manager
from cluster.api.patching.patch import apply
from cluster.api.schemas import conversion
from cluster.api.validation.warnings import warnings_about
from cluster.api.wire.zero_values import with_zero_values
from cluster.apiserver import errors
from cluster.apiserver.admission import namespacelifecycle
from cluster.apiserver.admission.controller import AdmissionController
from cluster.apiserver.admission.review import CONNECT, CREATE, DELETE, UPDATE, Review
from cluster.apiserver.apiextensions.converter import ConversionPending, Converter, with_conversions
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.call import Call
from cluster.apiserver.offload import Offload
from cluster.apiserver.registry import (
    deletion_conditions,
    field_manager,
    inherited_errors,
    service_allocator,
    strategy,
    subresources,
)
from cluster.apiserver.registry.decoder import (
    check_applied_duplicates,
    decode,
    decode_request_object,
    require_well_formed,
)
from cluster.apiserver.registry.reads import ReadVerbs
from cluster.apiserver.registry.service_allocator import ServiceAllocator
from cluster.apiserver.registry.strategy import PreparedWrite
from cluster.apiserver.storage.cacher import Cacher
from cluster.apiserver.storage.objects import ObjectStorage, ObjectWrite, QuotaUpdate, WriteResult
from cluster.apiserver.storage.watch_cache import VersionedObject, WatchCache
from cluster.base.errors import StatusError
from cluster.world.host import Host

NO_STRATEGY = (
    "the body of the request was in an unknown format - accepted media types include: application/json-patch+json, "
    "application/merge-patch+json, application/apply-patch+yaml"
)
"""Strategic merge patches do not exist for custom resources, whose schemas do not say how lists are merged."""
NAME_TRIES = 8
"""Random names for a generateName before AlreadyExists is reported."""

AdmissionOperation = tuple[str, str]
"""(operation, subresource) in admission."""
PrepareChange = Callable[[Object], PreparedWrite]
"""From the current object to the write. Called again if the object has changed meanwhile."""


class WriteVerbs:
    def __init__(
        self,
        host: Host,
        storage: ObjectStorage,
        cache: WatchCache,
        cacher: Cacher,
        admission: AdmissionController,
        settings: tuple[service_allocator.ServiceRanges, bool],
        offload: Offload | None = None,
    ) -> None:
        """`settings`: (the Services' ranges, whether writes are noted in the journal)."""
        self._host = host
        self._storage = storage
        self._cache = cache
        self._cacher = cacher
        self._admission = admission
        self._allocator = ServiceAllocator(host, cache, cacher, settings[0])
        self._trace = settings[1]
        self._offload = offload or Offload()
        self.converter = Converter(host)

    # ── verbs ────────────────────────────────────────────────────────────────────────────────────────────────

    async def create(self, kind: Kind, call: Call) -> Object:
        given = await self._offload.run(call.size, decode_request_object, kind, call)
        await self._cacher.ready()
        for _ in range(NAME_TRIES):
            try:
                return await self._create(kind, given, call)
            except StatusError as error:
                generated = not given["metadata"].get("name") and given["metadata"].get("generateName")
                if error.reason != "AlreadyExists" or not generated:
                    raise
        raise errors.already_exists(kind, str(given["metadata"]["generateName"]))

    async def update(self, kind: Kind, call: Call) -> Object:
        return await self._replace(kind, call, partial(strategy.prepare_update, kind))

    async def update_status(self, kind: Kind, call: Call) -> Object:
        # A program on the bus may send a status with no more metadata than the name.
        prepare = subresources.set_status_and_metadata if _over_https(call) else subresources.set_status
        return await self._replace(kind, call, partial(prepare, kind), "status")

    async def finalize(self, kind: Kind, call: Call) -> Object:
        given = require_well_formed(kind, call.args.any("object"))
        change = partial(subresources.finalize, kind, given=given)
        return await self._modify(kind, _key(kind, given), call, change, operation=(UPDATE, "finalize"))

    async def update_scale(self, kind: Kind, call: Call) -> Object:
        given = require_well_formed(kind, call.args.any("object"), typed=False)
        key = _key(kind, given)
        obj = await self._modify(kind, key, call, lambda old: subresources.set_scale(kind, old, given), owned="scale")
        return subresources.scale_of(kind, obj)

    async def patch_scale(self, kind: Kind, call: Call) -> Object:
        """The patch is applied to the object's Scale."""
        patch, type, key = call.args.any("patch"), call.args.text("type"), call.args.key(kind)
        if type == "apply":
            check_applied_duplicates(call)
            manager = self._manager(kind, call, "scale")
            scale, force = require_well_formed(kind, patch, typed=False), call.args.flag("force")
            applied = partial(field_manager.apply_scale, kind, scale=scale, manager=manager, force=force)
            return subresources.scale_of(kind, await self._modify(kind, key, call, applied, None, (UPDATE, "scale")))

        def change(old: Object) -> PreparedWrite:
            scale = apply(subresources.scale_of(kind, old), patch, "merge" if type == "strategic" else type)
            if not isinstance(scale.get("metadata"), dict) or _key(kind, scale) != key:
                raise errors.bad_request("a patch may not change name or namespace")
            return subresources.set_scale(kind, old, scale)

        return subresources.scale_of(kind, await self._modify(kind, key, call, change, owned="scale"))

    async def patch(self, kind: Kind, call: Call) -> Object:
        if call.args.text("type") == "apply":
            return await self._apply(kind, call)
        return await self._patch(kind, call, lambda old, new: strategy.prepare_update(kind, old, new))

    async def patch_status(self, kind: Kind, call: Call) -> Object:
        if call.args.text("type") == "apply":
            return await self._apply(kind, call, "status")
        return await self._patch(kind, call, partial(subresources.set_status_and_metadata, kind), owned="status")

    async def patch_ephemeral(self, kind: Kind, call: Call) -> Object:
        return await self._patch(
            kind,
            call,
            partial(subresources.replace_ephemeral_containers, kind),
            owned=subresources.EPHEMERAL_CONTAINERS,
        )

    async def update_ephemeral(self, kind: Kind, call: Call) -> Object:
        change = partial(subresources.replace_ephemeral_containers, kind)
        return await self._replace(kind, call, change, subresources.EPHEMERAL_CONTAINERS)

    async def patch_resize(self, kind: Kind, call: Call) -> Object:
        return await self._patch(kind, call, partial(subresources.resize, kind), "resize")

    async def update_resize(self, kind: Kind, call: Call) -> Object:
        return await self._replace(kind, call, partial(subresources.resize, kind), "resize")

    async def delete(self, kind: Kind, call: Call) -> Object:
        key, options = call.args.key(kind), delete_options(call)
        # Kubernetes reads the object first, so a deletion waits for a quorum where another write would be lost.
        await self._storage.wait_for_quorum(min(call.time_left(), self._storage.connection.timing.store_write_timeout))
        obj = await self.remove(kind, key, call, options)
        if kind.kind == "Namespace":
            # After the response this apiserver must not create objects in the namespace any more.
            await self._cacher.wait_for_revision(revision_of(obj))
        return obj

    async def delete_collection(self, kind: Kind, call: Call, reads: ReadVerbs) -> dict[str, Any]:
        """Deletes the selected objects one by one. A dry run of all comes first, so that an object which admission
        protects does not leave the request half done. An error after that says how many were deleted."""
        if kind.namespaced and not call.args.text("namespace"):
            text = f"{kind.group_resource} cannot be deleted in all namespaces at once: name a namespace"
            raise StatusError("MethodNotAllowed", text)
        selected = await reads.list_selected(kind, call)
        if len(selected) > 1 and not call.args.flag("dryRun"):
            await self._remove_each(kind, selected, replace(call, args=Arguments({**call.args.body, "dryRun": True})))
        revision, removed = self._cache.revision, await self._remove_each(kind, selected, call)
        if _over_https(call):  # Kubernetes answers with the list that it has read
            return {"metadata": {"resourceVersion": str(revision)}, "items": selected}
        return {"items": removed}

    async def _remove_each(self, kind: Kind, selected: Sequence[Object], call: Call) -> list[Object]:
        options = delete_options(call)
        items: list[Object] = []
        for obj in selected:
            try:
                items.append(await self.remove(kind, key_of(obj), call, options))
            except StatusError as error:
                if error.reason == "NotFound":
                    continue
                if not items or call.args.flag("dryRun"):
                    raise
                text = f"{error.message} ({len(items)} of {len(selected)} {kind.plural} were deleted before this error)"
                raise StatusError(error.reason, text, error.details, definite=False) from None
        return items

    async def bind(self, kind: Kind, call: Call) -> Object:
        node, uid, now = call.args.text("node"), call.args.text("uid"), self._host.clock.now()
        key, given = call.args.key(kind), dict_or_empty(call.args.any("metadata"))
        passed_on = subresources.binding_metadata(kind, given) if given else {}
        stored = self._cache.get("Node", node)
        target = stored.obj if stored else None  # not in `change`, which may run beside the loop

        def change(old: Object) -> PreparedWrite:
            strategy.check_preconditions(kind, old, "", str(given.get("resourceVersion") or ""))
            bound = subresources.bind(kind, old, node=node, uid=uid, now=now)
            for name, more in passed_on.items():
                bound = subresources.with_metadata(bound, name, more)
            return bound if target is None else subresources.with_topology_labels(bound, target)

        return await self._modify(kind, key, call, change, operation=(CREATE, "binding"))

    # ── transactions ─────────────────────────────────────────────────────────────────────────────────────────

    async def _create(self, kind: Kind, given: Object, call: Call, applied: Manager | None = None) -> Object:
        """`applied`: the manager whose applied configuration `given` is."""
        obj = strategy.prepare_create(kind, given, self._host.clock.now(), self._host.rng)
        within = await self._namespace_revision(kind, obj, call)
        review = self._review(kind, (CREATE, ""), call, obj, None)
        if review is not None:
            await self._admission.mutate(review, call)
            assert review.obj is not None
            obj = strategy.recompute_qos_class(kind, obj, review.obj)
        obj = await self._validated(kind, obj, call)
        if applied is not None:
            config = conversion.convert_to(given, applied.version)
            entries = await self._offload.run(call.size, managed_fields.entries_for_apply, config, applied)
            obj = managed_fields.with_entries(obj, entries)
        elif call.args.text("fieldManager"):
            manager = field_manager.manager_of_call(kind, call, self._host.clock.now())
            obj = await self._offload.run(call.size, field_manager.with_creator, kind, obj, given, call, manager)
        elif kind.key == "CustomResourceDefinition":  # an add-on's definition leaves its fields free for upstream's
            obj = field_manager.with_given_owners(obj, given)
        if review is not None:
            review.obj = obj
            await self._admission.validate(review, call)
        if kind.model is not None:
            obj = await self.converter.of(kind, call).to_storage(obj)
        try:
            if not self._admission.quotas.applies_to(review):
                made = await self._write_new(kind, obj, call, within, review)
            else:
                async with self._admission.quotas.lock(review):
                    made = await self._write_new(kind, obj, call, within, review)
        except StatusError as error:
            if error.reason == "AlreadyExists":
                call.warn(warnings_about(kind.key, obj))
            raise
        return made if kind.model is None else await self.converter.of(kind, call).read_back(made)

    async def _validated(self, kind: Kind, obj: Object, call: Call) -> Object:
        """Returns a new object with its defaults. Raises Invalid for errors that it does not have from its owner."""
        try:
            return await self._offload.run(call.size, strategy.default_and_validate, kind, obj)
        except StatusError as error:
            owners = inherited_errors.stored_owners(kind, obj, self._cache) if error.reason == "Invalid" else []
            full = await self._offload.run(call.size, inherited_errors.excused, kind, obj, owners) if owners else None
            if full is None:
                raise
            return full

    async def _write_new(
        self, kind: Kind, obj: Object, call: Call, within: tuple[str, int], review: Review | None
    ) -> Object:
        key, taken, fresh = key_of(obj), set[str](), False
        quotas = self._admission.quotas
        while True:
            charges = await quotas.compute_updates(review, call)
            try:
                outcome = self._allocator.allocate(kind, PreparedWrite(obj), None, taken)
            except StatusError:
                if fresh:
                    raise
                # No address is free according to the cache, which may not have the latest deletions.
                fresh = await self._allocator.refresh_taken(call, taken)
                continue
            assert outcome.obj is not None
            if call.args.flag("dryRun"):
                if await self._storage.get(kind, key, call.time_left()) is not None:
                    raise errors.already_exists(kind, name_of(obj))
                if held := [claim for claim in outcome.claims if claim in taken]:
                    raise service_allocator.already_allocated(outcome.obj, held)
                return outcome.obj
            call.wrote = True
            write = ObjectWrite(kind, key, outcome.obj, 0, outcome.claims, (), within, charges)
            written = await self._commit(write, None, call)
            if written.revision:
                quotas.record_written(charges, written.revision)
                return VersionedObject(outcome.obj, written.revision).obj
            call.wrote = False
            if written.current is not None:
                raise errors.already_exists(kind, name_of(obj))
            if written.namespace_changed:
                within = await self._namespace_revision(kind, obj, call, live=True)
            if written.quota_changed:
                await quotas.refresh(namespace_of(obj), call.time_left())
            if written.namespace_changed or written.quota_changed:
                continue
            self._allocator.exclude_lost_claims(obj, outcome.obj, written.taken, taken)

    async def _modify(
        self,
        kind: Kind,
        key: str,
        call: Call,
        change: PrepareChange,
        owned: str | None = None,
        operation: AdmissionOperation = (UPDATE, ""),
    ) -> Object:
        """Carry out `change` on the object at `key`. The object afterwards. `owned`: the subresource whose fields the
        client comes to own; None for a change that has no owner (a deletion, a binding), which admission gets as
        `operation`."""
        if owned is not None:
            change, operation = self._owning(kind, call, change, owned), (UPDATE, owned)
        validates = owned is not None or operation == (UPDATE, "")  # other changes are quick, and may read the cache
        await self._cacher.ready()
        current, live, taken = self._cache.get(kind.key, key), False, set[str]()
        while True:
            try:
                if current is None:
                    raise errors.not_found(kind, key.rpartition("/")[2])
                size = call.size + current.size if validates else 0
                if kind.model is None:
                    shown = current.obj
                    outcome, charges = await self._decide(kind, operation, call, change, shown, size)
                else:
                    shown = (await self.converter.of(kind, call).read([current]))[0].obj
                    outcome, charges = await self._decide(kind, operation, call, change, shown, size)
                    outcome = await self._as_stored(kind, call, outcome, shown, current.obj)
                outcome = self._allocator.allocate(kind, outcome, current.obj, taken)
            except StatusError:
                if live:
                    raise
                if kind.kind == "Service":
                    await self._allocator.refresh_taken(call, taken)
                outcome = None
            if outcome is None or outcome.obj is None:
                if live and current is not None:
                    return shown
                current, live = await self._storage.get(kind, key, call.time_left()), True
                continue
            assert current is not None
            if call.args.flag("dryRun"):
                return await self._answer(kind, call, outcome.obj, current.revision)
            write = ObjectWrite(
                kind,
                key,
                None if outcome.remove else outcome.obj,
                current.revision,
                outcome.claims,
                outcome.releases,
                quota_updates=charges,
            )
            call.wrote = True
            written = await self._commit(write, current.obj, call)
            if written.revision:
                self._admission.quotas.record_written(charges, written.revision)
                return await self._answer(kind, call, outcome.obj, written.revision)
            call.wrote = False
            if written.quota_changed:
                await self._admission.quotas.refresh(namespace_of(current.obj), call.time_left())
            if written.taken:
                self._allocator.exclude_lost_claims(change(current.obj).obj or {}, outcome.obj, written.taken, taken)
            self._host.mark("update-raced")
            current, live = written.current, True

    async def _commit(self, write: ObjectWrite, old: Object | None, call: Call) -> WriteResult:
        """Sends a write to the store, and notes what has come of it."""
        try:
            written = await self._storage.commit(write, call.time_left())
        except BaseException as error:  # a request is cancelled at its deadline
            if not (isinstance(error, StatusError) and error.definite):
                self._cacher.change_notes.unanswered(write, old, call)
            raise
        if written.revision:
            self._cacher.change_notes.written(write, old, written.revision, call)
            if self._trace:
                _note(self._host, write, written.revision, call)
        return written

    async def _decide(
        self, kind: Kind, operation: AdmissionOperation, call: Call, change: PrepareChange, old: Object, size: int
    ) -> tuple[PreparedWrite, tuple[QuotaUpdate, ...]]:
        """Prepares a change and passes it through admission."""
        call.replaced = old
        while True:
            try:
                changed, refusal = await self._offload.run(size, change, old), None
            except strategy.InvalidUpdate as error:
                changed, refusal = PreparedWrite(error.obj), error
            except ConversionPending as pending:
                await pending.fetch()
                continue
            return await self._admit(kind, operation, call, changed, old, refusal)

    async def _as_stored(
        self, kind: Kind, call: Call, outcome: PreparedWrite, shown: Object, stored: Object
    ) -> PreparedWrite:
        """Returns the write of a custom resource in the storage version. Even a request that changes nothing writes an
        object that is stored in another version or lacks a default, which is how objects are migrated."""
        if outcome.remove:
            return outcome
        new = await self.converter.of(kind, call).to_storage(outcome.obj or shown)
        return strategy.NO_CHANGE if strategy.equal_as_stored(stored, new) else replace(outcome, obj=new)

    async def _answer(self, kind: Kind, call: Call, written: Object, revision: int) -> Object:
        obj = VersionedObject(written, revision).obj
        return obj if kind.model is None else await self.converter.of(kind, call).read_back(obj)

    def _manager(self, kind: Kind, call: Call, subresource: str) -> Manager:
        manager = field_manager.manager_of_call(kind, call, self._host.clock.now(), subresource)
        if kind.model is not None:
            manager.versions = self.converter.of(kind, call)
        return manager

    def _review(
        self, kind: Kind, asked: AdmissionOperation, call: Call, new: Object | None, old: Object | None
    ) -> Review | None:
        review = self._admission.review(conversion.storage_version(kind), asked, call, new, old)
        if review is not None:
            review.request_kind, review.show = kind, partial(self.converter.show, call)
            review.versions = (
                self.converter.of(kind, call) if kind.model else conversion.BUILT_IN_VERSIONS.get(kind.key)
            )
        return review

    async def _admit(
        self,
        kind: Kind,
        asked: AdmissionOperation,
        call: Call,
        outcome: PreparedWrite,
        old: Object,
        refusal: strategy.InvalidUpdate | None,
    ) -> tuple[PreparedWrite, tuple[QuotaUpdate, ...]]:
        """Returns the change after admission, and its charges to quotas. Raises StatusError if it is refused.

        `refusal` is what validation has found. It is raised unless mutating admission changes the object, which is
        then validated again: in Kubernetes a webhook may fill in a required field that an update leaves out."""
        if outcome.obj is None:
            return outcome, ()
        new = None if asked[0] == DELETE else outcome.obj
        review = self._review(kind, asked, call, new, old)
        if review is not None:
            await self._admission.mutate(review, call)
        is_mutated = review is not None and review.obj is not None and review.obj is not outcome.obj
        if refusal is not None and (asked[1] or not is_mutated):
            raise refusal
        if review is None:
            return outcome, ()
        if is_mutated and review.obj is not None:
            if refusal is not None:
                owners = (await with_conversions(refusal.with_owners))["metadata"].get("managedFields") or ()
                review.obj = managed_fields.with_entries(review.obj, owners)
            outcome = subresources.reapply_after_admission(kind, old, review.obj, asked[1]) or outcome
            if outcome.obj is None:
                return outcome, ()
            review.obj = outcome.obj
        await self._admission.validate(review, call)
        return outcome, await self._admission.quotas.compute_updates(review, call)

    async def connect(self, kind: Kind, subresource: str, pod: Object, call: Call) -> None:
        """Admission of a connection to a pod (exec, attach, portforward); a StatusError if it is refused."""
        review = self._admission.review(kind, (CONNECT, subresource), call, None, pod)
        if review is not None:
            await self._admission.mutate(review, call)
            await self._admission.validate(review, call)

    async def change_status(
        self, kind: Kind, key: str, call: Call, change: PrepareChange, owned: str | None = None
    ) -> Object:
        """Change the status of the object at `key`, for the apiserver itself or for a request to the subresource
        `owned`. The object afterwards."""
        return await self._modify(kind, key, call, change, owned, operation=(UPDATE, "status"))

    async def report_namespace_deletion(
        self, name: str, held: Mapping[str, Sequence[Object]], failure: str, call: Call
    ) -> None:
        """Set the conditions of a namespace that is being deleted. One that nothing holds up gets none."""
        stored, now = self._cache.get("Namespace", name), timestamp(self._host.clock.now())

        def change(old: Object) -> PreparedWrite:
            if not deleting(old) or not (held or failure or (old.get("status") or {}).get("conditions")):
                return strategy.NO_CHANGE
            return strategy.finish_update(old, deletion_conditions.with_conditions(old, held, failure, now))

        if stored is not None and change(stored.obj).obj is not None:
            await self.change_status(KINDS["Namespace"], name, call, change)

    async def remove(self, kind: Kind, key: str, call: Call, options: strategy.DeleteOptions) -> Object:
        """Delete the object at `key`, or begin to."""
        now = self._host.clock.now()
        removes_at_once = self._host.is_disabled("graceful-deletion")

        def change(old: Object) -> PreparedWrite:
            outcome = strategy.prepare_delete(kind, old, options, now)
            if removes_at_once and outcome.obj is not None:
                outcome = replace(outcome, remove=True)
            # Of what goes at once, Kubernetes marks only a pod. Clients on the bus read the mark (`is_removed`).
            is_unmarked = outcome.remove and _over_https(call) and kind.key != "Pod"
            return replace(outcome, obj=old) if is_unmarked else outcome

        return await self._modify(kind, key, call, change, operation=(DELETE, ""))

    async def remove_unreadable(self, kind: Kind, key: str, call: Call) -> None:
        call.wrote = True
        await self._storage.delete_unreadable(kind, key, call.time_left())

    def _owning(self, kind: Kind, call: Call, change: PrepareChange, subresource: str) -> PrepareChange:
        manager = self._manager(kind, call, subresource)

        def owning(old: Object) -> PreparedWrite:
            try:
                return field_manager.carry_owners(old, change(old), manager)
            except strategy.InvalidUpdate as error:
                error.with_owners = partial(field_manager.update_owners, old, error.obj, manager)
                raise

        return owning

    async def _apply(self, kind: Kind, call: Call, subresource: str = "") -> Object:
        """Server-side apply, which creates an object that does not exist."""
        config = await self._offload.run(
            call.size,
            field_manager.check_apply_configuration,
            kind,
            require_well_formed(kind, call.args.any("patch")),
            subresource,
        )
        check_applied_duplicates(call)
        if _key(kind, config) != call.args.key(kind):
            raise errors.bad_request("name and namespace of the applied object must be those on the URL")
        manager = self._manager(kind, call, subresource)
        force = call.args.flag("force")
        await self._cacher.ready()
        while True:
            try:
                return await self._modify(
                    kind,
                    call.args.key(kind),
                    call,
                    lambda old: field_manager.apply_configuration(kind, old, config, manager, force=force),
                )
            except StatusError as error:
                if error.reason != "NotFound" or subresource:
                    raise
            if call.args.flag("onlyIfExists"):
                raise errors.bad_request("metadata.name is required to create an object")
            if uid := config["metadata"].get("uid"):
                raise errors.conflict(kind, name_of(config), f"uid mismatch: there is no object with the uid {uid}")
            try:
                made = await self._create(kind, conversion.to_storage(kind, config), call, manager)
                call.created = True
                return made
            except StatusError as error:
                if error.reason != "AlreadyExists":  # else it was created meanwhile, and is changed
                    raise

    async def _replace(
        self, kind: Kind, call: Call, prepare: Callable[[Object, Object], PreparedWrite], owned: str = ""
    ) -> Object:
        given = await self._offload.run(call.size, decode_request_object, kind, call)

        def change(old: Object) -> PreparedWrite:
            if not _over_https(call):
                return prepare(old, given)
            strategy.require_resource_version(kind, given)
            return prepare(old, strategy.as_sent_over_https(kind, given, old))

        return await self._modify(kind, _key(kind, given), call, change, owned)

    async def _patch(
        self, kind: Kind, call: Call, prepare: Callable[[Object, Object], PreparedWrite], owned: str = ""
    ) -> Object:
        patch, type = call.args.any("patch"), call.args.text("type")
        if kind.custom and type == "strategic":
            raise StatusError("UnsupportedMediaType", NO_STRATEGY)

        def change(old: Object) -> PreparedWrite:
            shown = conversion.from_storage(kind, old)
            if _over_https(call) and not kind.custom:  # its paths are those that the client has read
                shown = with_zero_values(shown)
            elif type == "merge" and owned == "status" and kind.key == "Pod" and not _over_https(call):
                shown = {**shown, "spec": {}}  # it would be copied only to be dropped
            patched = apply(shown, patch, type)
            new = decode(kind, patched, call, patch)
            if not (kind.namespaced and new["metadata"].get("namespace")):  # it is the URL's, or there is none
                new = {**new, "metadata": {**new["metadata"], "namespace": old["metadata"].get("namespace")}}
            if _key(kind, new) != key_of(old):
                raise errors.bad_request("a patch may not change name or namespace")
            if _over_https(call):
                strategy.require_same_uid(kind, new, old)
            return prepare(old, strategy.as_sent_over_https(kind, new, old) if _over_https(call) else new)

        return await self._modify(kind, call.args.key(kind), call, change, owned)

    async def _namespace_revision(self, kind: Kind, obj: Object, call: Call, *, live: bool = False) -> tuple[str, int]:
        """The object's namespace, and its revision in which it takes new objects; a StatusError if it does not. The
        cache may be out of date, so the write's transaction requires that very revision."""
        name = namespace_of(obj)
        if not kind.namespaced:
            return "", 0
        stored = None if live else self._cache.get("Namespace", name)
        try:
            namespacelifecycle.check(kind, obj, stored.obj if stored else None)
        except StatusError:
            stored = await self._storage.get(KINDS["Namespace"], name, call.time_left())
            namespacelifecycle.check(kind, obj, stored.obj if stored else None)
        assert stored is not None  # else `check` has refused the object
        return name, stored.revision


def _over_https(call: Call) -> bool:
    return call.request is None and call.user is not None


def _note(host: Host, write: ObjectWrite, revision: int, call: Call) -> None:
    """Note a write with the message that caused it; for checkers, which compare both."""
    request = call.request
    message = [request.src, request.boot, request.id] if request is not None else [host.name, host.boot, 0]
    if _over_https(call) and call.user is not None and call.client not in ("", call.user.name):
        message = [call.client, 0, 0]  # a host that runs one of Kubernetes' own programs
    verb = call.verb or ("create" if write.expected == 0 else "update")
    about = {"kind": write.kind.kind, "key": write.key, "revision": revision, "verb": verb}
    host.note("write", {**about, "user": message[0], "message": message})


def _key(kind: Kind, obj: Object) -> str:
    """The key of a request's object."""
    meta = obj["metadata"]
    if not meta.get("name"):
        raise errors.bad_request("metadata.name is required")
    return f"{meta.get('namespace') or 'default'}/{meta['name']}" if kind.namespaced else str(meta["name"])


def delete_options(call: Call) -> strategy.DeleteOptions:
    """The DeleteOptions of a request."""
    args = call.args
    return strategy.DeleteOptions(
        args.text("uid"), args.text("resourceVersion"), args.number("grace"), args.text("propagation")
    )
