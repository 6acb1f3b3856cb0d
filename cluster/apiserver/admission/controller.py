"""Admits a write: runs the plugins in order, and in between what takes time: reading an account, webhooks, quotas.

Order (Kubernetes): mutating plugins, policies and webhooks, then the object's own defaults and validation
(`registry/writes.py`), then validating plugins, policies, validating webhooks, and last the quotas, so that nothing is
charged for a request that is refused.
"""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, name_of, namespace_of
from cluster.api.schemas.defaults import default
from cluster.api.validation import formats
from cluster.apiserver.admission import (
    deletion_protection,
    mutating_policies,
    policies,
    serviceaccount,
    webhooks,
)
from cluster.apiserver.admission.chain import Chain
from cluster.apiserver.admission.mutating_policies import BoundPolicy
from cluster.apiserver.admission.quota_accessor import QuotaAccessor
from cluster.apiserver.admission.review import APISERVER_USER, CONNECT, CREATE, Plugin, Review, Sources
from cluster.apiserver.admission.webhooks import MUTATING, VALIDATING, Webhook
from cluster.apiserver.apiextensions.converter import with_conversions
from cluster.apiserver.auth.attributes import Attributes, UserInfo
from cluster.apiserver.auth.bus_users import user_of_host
from cluster.apiserver.call import Call
from cluster.apiserver.outbound.webhook_calls import WebhookCaller, WebhookCalls, unreachable
from cluster.apiserver.storage.objects import ObjectStorage
from cluster.apiserver.storage.watch_cache import Selection, WatchCache
from cluster.base.errors import StatusError
from cluster.world.host import Host

ACCOUNT_ATTEMPTS, ACCOUNT_PAUSE = 10, 0.1
"""Attempts to read the default account of a new namespace, and the seconds between them."""


class AdmissionController:
    """`settings`: (tolerationSeconds for pods, names of plugins that are off)."""

    def __init__(
        self,
        host: Host,
        storage: ObjectStorage,
        cache: WatchCache,
        settings: tuple[int, Iterable[str]],
        caller: WebhookCaller = unreachable,
    ) -> None:
        self._host = host
        self._storage = storage
        self._cache = cache
        seconds, disabled = settings[0], tuple(settings[1])
        self.sources = Sources(seconds, self._find, self._all, self._within)
        self.webhooks = WebhookCalls(host, self.sources, caller)
        self._chain = Chain(self.sources, disabled=disabled)
        self._accounts = serviceaccount.PLUGIN.name not in disabled
        if not self._accounts:
            self._chain = self._chain.with_plugins([serviceaccount.WITHOUT_ACCOUNTS])
        self._is_dynamic, self._dynamic_at = False, -1
        """The last result of `_has_dynamic_admission`, and the cache's revision then."""
        self.quotas = QuotaAccessor(storage, cache)

    def add_plugins(self, plugins: Iterable[Plugin]) -> None:
        """Plugins that need the authorizers, too."""
        self._chain = self._chain.with_plugins(plugins)

    def authorize_with(self, is_allowed: Callable[[UserInfo, Attributes], bool]) -> None:
        """Sets the function behind the variable `authorizer` of expressions."""
        self._chain.sources = replace(self._chain.sources, is_allowed=is_allowed)

    def review(
        self, kind: Kind, what: tuple[str, str], call: Call, obj: Object | None, old: Object | None = None
    ) -> Review | None:
        """`what`: (operation, subresource). None when nothing in admission concerns such requests, which costs a few
        look-ups."""
        operation, subresource = what
        about = obj if obj is not None else old or {"metadata": {}}
        is_handled = self._chain.handles(kind.key, operation, subresource) or self._has_dynamic_admission()
        if not (is_handled or kind.key in deletion_protection.HOLDERS or deletion_protection.is_labelled(about)):
            return None
        namespace = namespace_of(about) if kind.namespaced else ""
        if operation == CONNECT:  # what is reviewed is the connection, not the object that it goes to
            obj, old = call.args.any("options"), None
        return Review(
            kind,
            operation,
            obj,
            old,
            namespace,
            name_of(about),
            subresource,
            user_of(call),
            call.args.flag("dryRun"),
            annotations=call.annotations,
            warnings=call.warnings,
        )

    def _has_dynamic_admission(self) -> bool:
        """Whether there are any quotas, policies or webhooks."""
        if self._dynamic_at != self._cache.revision:
            kinds = ("ResourceQuota", policies.BINDING, mutating_policies.BINDING, MUTATING, VALIDATING)
            self._is_dynamic, self._dynamic_at = any(map(self._any, kinds)), self._cache.revision
        return self._is_dynamic

    async def mutate(self, review: Review, call: Call) -> None:
        """Changes review.obj."""
        if review.kind.key == "Pod" and review.operation == CREATE and "runtimeClassName" in review.spec():
            await self._wait_for_runtime_class(review.spec()["runtimeClassName"], call)
        self._chain.mutate(review)
        if self._accounts and review.kind.key == "Pod" and review.operation == CREATE and not review.subresource:
            await self._account(review, call)
        if self._has_dynamic_admission() and (self._any(MUTATING) or self._any(mutating_policies.BINDING)):
            await self._mutating(review, call)

    async def validate(self, review: Review, call: Call) -> None:
        self._chain.validate(review)
        if review.kind.key in deletion_protection.HOLDERS or deletion_protection.is_labelled(review.current):
            if deletion_protection.reads_other_objects(review, self._chain.sources):
                await self._wait_for_cache(call)
            deletion_protection.validate(review, self._chain.sources, self._cache.kinds())
        if not self._has_dynamic_admission():
            return
        if self._any(policies.BINDING):
            await with_conversions(policies.validate, review, self._chain.sources)
        if self._any(VALIDATING):
            hooks = await with_conversions(self._matching_webhooks, review, VALIDATING)
            pairs = [(hook, await with_conversions(review.in_version, hook.version_for(review))) for hook in hooks]
            answers = await asyncio.gather(*(self._call(*pair, call) for pair in pairs), return_exceptions=True)
            for answer in answers:
                if isinstance(answer, BaseException):
                    raise answer

    async def _wait_for_cache(self, call: Call) -> None:
        """An object that was acknowledged just before may be in the store, but not yet in the cache."""
        revision = await self._storage.revision(call.time_left())
        while self._cache.revision < revision:
            if asyncio.get_running_loop().time() > call.deadline:
                raise StatusError("ServiceUnavailable", "this apiserver's cache lags behind the store; try again")
            await asyncio.sleep(ACCOUNT_PAUSE)

    async def _wait_for_runtime_class(self, name: Any, call: Call) -> None:
        """A class that was created just before its pod may be in the store, but not yet in the cache."""
        if type(name) is not str or formats.dns_subdomain(name) or self._find("RuntimeClass", name) is not None:
            return
        while await self._storage.get(KINDS["RuntimeClass"], name, call.time_left()) is not None:
            if self._find("RuntimeClass", name) is not None:
                return
            await asyncio.sleep(ACCOUNT_PAUSE)

    # ── accounts ─────────────────────────────────────────────────────────────────────────────────────────────

    async def _account(self, review: Review, call: Call) -> None:
        name = review.spec().get("serviceAccountName")
        if type(name) is not str or self._find("ServiceAccount", f"{review.namespace}/{name}") is not None:
            return
        for attempt in range(ACCOUNT_ATTEMPTS if name == serviceaccount.DEFAULT else 1):
            if attempt:
                await asyncio.sleep(ACCOUNT_PAUSE)
            key = f"{review.namespace}/{name}"
            if await self._storage.get(KINDS["ServiceAccount"], key, call.time_left()) is not None:
                return
        raise serviceaccount.service_account_not_found(review, name)

    # ── webhooks ─────────────────────────────────────────────────────────────────────────────────────────────

    async def _mutating(self, review: Review, call: Call) -> None:
        seen: list[tuple[Webhook | BoundPolicy, Object | None]] = []
        changed = False
        for find in (self._matching_policies, self._matching_webhooks):  # webhooks match what the policies have made
            for step in await with_conversions(find, review):
                if not seen and review.operation == CREATE and review.obj is not None:
                    review.obj = _with_defaults(review.kind, review.obj)
                before = review.obj
                await self._mutate_by(step, review, call)
                changed |= review.obj is not before
                seen.append((step, review.obj))
        if not changed:
            return
        self._chain.mutate(review)
        for step, then in seen:
            if step.reinvocable and review.obj != then:  # changed by others since: it is called once more
                await self._mutate_by(step, review, call)

    def _matching_policies(self, review: Review) -> Sequence[Webhook | BoundPolicy]:
        return [*mutating_policies.matching_policies(review, self._chain.sources)]

    def _matching_webhooks(self, review: Review, kind: str = MUTATING) -> Sequence[Webhook]:
        return [*webhooks.matching_webhooks(review, self._chain.sources, kind)]

    async def _mutate_by(self, step: Webhook | BoundPolicy, review: Review, call: Call) -> None:
        shown = await with_conversions(review.in_version, step.version_for(review))
        before = shown.obj
        if isinstance(step, Webhook):
            await self._call(step, shown, call)
        else:
            await with_conversions(mutating_policies.mutate, step, shown, self._chain.sources)
        if shown is not review and shown.obj is not before:
            await with_conversions(review.take_object, shown)

    async def _call(self, hook: Webhook, review: Review, call: Call) -> None:
        uid, body = webhooks.build_admission_review(review, self._host.rng, hook.review_version)
        name = f"{review.namespace}/{review.name}" if review.namespace else review.name
        about = f"{review.operation} {review.kind.kind} {name}"
        try:
            read = partial(webhooks.apply_response, hook, uid, review=review)
            await self.webhooks.call(hook.target, body, call.time_left(), read, about)
        except ValueError as error:
            if not hook.ignores_failure:
                raise webhooks.call_failed(hook, str(error)) from None
            word = "mutating" if hook.mutating else "validating"
            review.annotations[f"failed-open.{word}.webhook.admission.k8s.io/{hook.name}"] = str(error)[:500]

    # ── what plugins may look at ─────────────────────────────────────────────────────────────────────────────

    def _any(self, kind: str) -> bool:
        return kind in KINDS and bool(self._cache.objects(kind))

    def _known(self, kind: str) -> bool:
        return kind in KINDS or kind in self._cache.kinds()

    def _find(self, kind: str, key: str) -> Object | None:
        stored = self._cache.get(kind, key) if self._known(kind) else None
        return stored.obj if stored else None

    def _all(self, kind: str) -> list[Object]:
        return [stored.obj for stored in self._cache.objects(kind)] if self._known(kind) else []

    def _within(self, kind: str, namespace: str) -> Sequence[Object]:
        if not self._known(kind) or not self._cache.objects(kind):
            return ()
        return [stored.obj for stored in self._cache.list(kind, Selection(namespace))]


def _with_defaults(kind: Kind, obj: Object) -> Object:
    """As webhooks see it. A malformed object is left to validation."""
    try:
        return default(obj) if kind.model is None else kind.model.apply_defaults(kind.model.prune(obj))
    except TypeError, ValueError, AttributeError, KeyError, StatusError:
        return obj


def user_of(call: Call) -> UserInfo:
    """The user over HTTPS, the component on the bus, or the apiserver itself."""
    if call.user is not None:
        return call.user
    return user_of_host(call.request.src) if call.request is not None else APISERVER_USER
