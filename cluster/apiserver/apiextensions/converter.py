"""Converts custom resources between the version of a request and the versions in the store.

A request works in its own version throughout, and objects are converted only on their way from and to the store:

    reading   prune and default by the version that the object was stored in, convert, prune
    writing   convert to the storage version, prune

Field management and admission are pure, and learn only midway which other versions they need. `Conversions.convert`
then raises `ConversionPending`, and their caller asks the webhook and runs them again.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from weakref import WeakValueDictionary

from cluster.api.apiextensions.conversion_review import WrongObjects, build_review, converted_objects
from cluster.api.kind import Kind
from cluster.api.meta import Object, new_uid
from cluster.api.schemas.schema import Struct
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.call import SHARE, Call
from cluster.apiserver.offload import Offload
from cluster.apiserver.outbound.backends import CallFailed
from cluster.apiserver.outbound.webhook_calls import FAILED, WebhookCalls, WebhookTarget
from cluster.apiserver.storage.watch_cache import VersionedObject
from cluster.base.errors import StatusError
from cluster.bus.wire import MAX_OBJECT_DEPTH, nests_deeper, pack
from cluster.world.host import Host

TIMEOUT = 30.0
"""Seconds for one call of a webhook, as in Kubernetes."""


class ConversionPending(Exception):
    """A pure function needs a webhook's answer. It gets further when it is run again after `fetch`."""

    def __init__(self, fetch: Callable[[], Awaitable[None]]) -> None:
        self.fetch = fetch


async def with_conversions[*Args, T](work: Callable[[*Args], T], *args: *Args) -> T:
    """Runs a function until it has all the conversions that it asks for."""
    while True:
        try:
            return work(*args)
        except ConversionPending as pending:
            await pending.fetch()


@dataclass(slots=True)
class Converter:
    """What the conversions of one apiserver share. `kind_of` returns the kind that a key stands for at present."""

    host: Host
    webhooks: WebhookCalls | None = None
    offload: Offload = field(default_factory=Offload)
    kind_of: Callable[[str], Kind | None] = lambda key: None
    _turns: WeakValueDictionary[tuple[str, str], asyncio.Lock] = field(default_factory=WeakValueDictionary)

    def of(self, kind: Kind, call: Call) -> Conversions:
        """Returns the conversions of a request that works in the version of the custom `kind`."""
        if call.conversions is None:
            call.conversions = {}
        return Conversions(self, kind, call, call.conversions)

    def show(self, call: Call, key: str, api_version: str, stored: Sequence[Object]) -> Sequence[Object]:
        """Returns stored objects of any kind, and those of a custom one in that version. Raises ConversionPending."""
        found = self.kind_of(key)
        kind = found.versions.kinds.get(api_version) if found else None
        return stored if kind is None else self.of(kind, call).show(stored)

    async def read_for_watch(self, kind: Kind, stored: Sequence[VersionedObject]) -> list[VersionedObject]:
        """Watches of one version take turns, so that only the first of them sends a change to the webhook."""
        call = Call(Arguments({}), asyncio.get_running_loop().time() + TIMEOUT / SHARE)
        async with self._turns.setdefault((kind.key, kind.version), asyncio.Lock()):
            return await self.of(kind, call).read(stored)


class Conversions:
    """The conversions of one request for one custom kind. Each method raises InternalError if the webhook fails."""

    def __init__(
        self, converter: Converter, kind: Kind, call: Call, answers: dict[bytes, list[Object] | StatusError]
    ) -> None:
        assert kind.model is not None
        self._converter, self._kind, self._call, self._answers = converter, kind, call, answers
        self._model, self._versions = kind.model, kind.versions
        self.kinds: Mapping[str, Kind] = self._versions.kinds

    def struct(self, api_version: str) -> Struct | None:
        model = self._versions.model(api_version)
        return None if model is None else model.struct

    def convert(self, objects: Sequence[Object], api_version: str) -> list[Object]:
        """Returns the objects in that version. Raises ConversionPending if the webhook has to be asked first."""
        others = [obj for obj in objects if obj["apiVersion"] != api_version]
        if self._versions.webhook is None or not others:
            return [obj if obj["apiVersion"] == api_version else {**obj, "apiVersion": api_version} for obj in objects]
        question = pack([api_version, others])
        answer = self._answers.get(question)
        if answer is None:
            raise ConversionPending(partial(self._fetch, question, others, api_version))
        if isinstance(answer, StatusError):
            raise answer
        converted = iter(answer)
        return [obj if obj["apiVersion"] == api_version else next(converted) for obj in objects]

    async def read(self, stored: Sequence[VersionedObject]) -> list[VersionedObject]:
        """Returns stored objects in the request's version. Those that no earlier request has converted go to the
        webhook in one batch."""
        version, model, run = self._kind.version, self._model, self._converter.offload.run
        views = {each: view for each in stored if (view := each.view(version, model)) is not None}
        if missing := [each for each in dict.fromkeys(stored) if each not in views]:
            size, objects = sum(each.size for each in missing), [each.obj for each in missing]
            try:
                shown = await run(size, self.show, objects)
            except ConversionPending as pending:
                await pending.fetch()
                shown = await run(size, self.show, objects)
            for each, obj in zip(missing, shown, strict=True):
                views[each] = each.keep_view(version, model, obj)
        return [views[each] for each in stored]

    async def read_back(self, written: Object) -> Object:
        """Returns the answer to a write, which shows what is left of the object after its way through the store."""
        if written["apiVersion"] == self._kind.api_version:
            return written
        return (await with_conversions(self.show, [written]))[0]

    def show(self, stored: Sequence[Object]) -> list[Object]:
        """Returns stored objects in the request's version. Raises ConversionPending."""
        decoded = [self._decoded(obj) for obj in stored]
        converted = self.convert(decoded, self._kind.api_version)
        return [new if new is old else self._model.prune(new) for old, new in zip(decoded, converted, strict=True)]

    async def to_storage(self, obj: Object) -> Object:
        """Returns an object of the request's version as it is stored."""
        storage = f"{self._kind.group}/{self._model.storage}"
        if obj["apiVersion"] == storage:
            return obj
        model = self._versions.model(storage)
        assert model is not None
        return model.prune((await with_conversions(self.convert, [obj], storage))[0])

    def _decoded(self, obj: Object) -> Object:
        model = self._versions.model(obj["apiVersion"])
        if model is None or model.is_normal(obj):
            return obj
        # Earlier releases stored the fields of every version under the storage version's name. Without a webhook it is
        # therefore only the schema of the request that prunes.
        is_pruned_later = model is not self._model and self._versions.webhook is None
        return model.apply_defaults(obj if is_pruned_later else model.prune(obj))

    async def _fetch(self, question: bytes, objects: Sequence[Object], api_version: str) -> None:
        """A webhook that could not be reached is not called again, so that a request waits for it only once."""
        failure = self._kind.key.encode()
        if failure in self._answers and not self._call.wrote:
            self._answers[question] = self._answers[failure]
            return
        try:
            self._answers[question] = await self._ask(objects, api_version)
        except ValueError as error:
            how = (
                f"returned {error}" if isinstance(error, WrongObjects) else f"failed: {str(error).removeprefix(FAILED)}"
            )
            text = f"conversion webhook for {objects[0]['apiVersion']}, Kind={self._kind.kind} {how}"
            refusal = StatusError("InternalError", text, definite=not self._call.wrote)
            self._answers[question] = refusal
            if isinstance(error, CallFailed):
                self._answers[failure] = refusal

    async def _ask(self, objects: Sequence[Object], api_version: str) -> list[Object]:
        webhook, webhooks = self._versions.webhook, self._converter.webhooks
        if webhook is None or webhooks is None:
            raise ValueError("this apiserver calls no webhooks")
        if lost := next((obj["apiVersion"] for obj in objects if obj["apiVersion"] not in self.kinds), None):
            raise ValueError(f"an object is still stored as {lost}; add that version to the definition again")
        review = build_review(webhook, new_uid(self._converter.host.rng), objects, api_version)
        target = WebhookTarget(self._kind.group_resource, "conversion", webhook["clientConfig"], TIMEOUT)
        about = f"{self._kind.kind} to {api_version}"
        return await webhooks.call(target, review, self._call.time_left(), partial(_read_answer, review), about)


def _read_answer(review: Object, answer: object) -> list[Object]:
    """Returns the converted objects. Raises ValueError also for one that could be neither stored nor sent on."""
    try:
        objects = converted_objects(review, answer)
        bodies = ({**obj, "metadata": None} for obj in objects)
        if not any(nests_deeper(body, pack(body), MAX_OBJECT_DEPTH) for body in bodies):
            return objects
    except OverflowError, TypeError:
        pass
    raise WrongObjects(f"an object that is more than {MAX_OBJECT_DEPTH} levels deep, or cannot be encoded")
