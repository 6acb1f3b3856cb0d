"""Actions on API objects, through an API client: apply, delete, scale, patch, set the image."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from capstan.execution.conditions.kinds import defined_kind, kind_named
from capstan.nemesis.actions.action import ActionContext, ActionResult, change, join_names
from capstan.nemesis.targets import select_amount
from capstan.scenario.model import Target
from capstan.scenario.parse_context import custom_kind
from capstan.scenario.targets.target import parse_amount
from cluster.api.kinds import KINDS, Kind, may_be_custom
from cluster.api.meta import deleting, key_of, name_of, namespace_of, revision_of
from cluster.base.errors import StatusError, UsageError
from cluster.client.cache import is_removed
from cluster.client.client import Client, strict_validation
from cluster.faults.rules import POD

Object = Mapping[str, Any]
_RETRY_DELAY = 0.5
_ESTABLISHING = 10.0
"""Seconds for which the objects after a CustomResourceDefinition wait until its kind is served."""


class Write(NamedTuple):
    """An object before a request (None: it did not exist), and as the answer had it."""

    kind: Kind
    before: Object | None
    after: Object

    @property
    def name(self) -> str:
        return f"{self.kind.singular}/{name_of(self.after)}"

    @property
    def changed(self) -> bool:
        return self.before is None or _content(self.before) != _content(self.after)


def _content(obj: Object) -> Object:
    """Without what controllers change all the time, and what a write without effect may change."""
    metadata = {**obj["metadata"], "resourceVersion": None, "managedFields": None}
    return {**obj, "metadata": metadata, "status": None, "removed": is_removed(dict(obj))}


def _result(act: ActionContext, name: str, writes: Sequence[Write], effect: str = "changed") -> ActionResult:
    for write in writes:
        act.context.wrote(write.kind.key, write.after)
    otherwise = "was being deleted already" if effect == "deleted" else "was like that already"
    return ActionResult(
        name,
        tuple(write.name for write in writes),
        args=act.plain_args(),
        hits=[change(w.name, w.changed, effect if w.before else "created", otherwise) for w in writes],
        evidence="done",
        revision=max((revision_of(write.after) for write in writes), default=0),
        objects=tuple((write.kind.kind, key_of(write.after)) for write in writes if write.changed),
    )


async def apply_all(client: Client, objects: Sequence[Object], place: str) -> list[str]:
    """Create each object, or patch it if it exists. Returns "kind/name" of each."""
    return [write.name for write in await write_all(client, objects, place)]


async def write_all(client: Client, objects: Sequence[Object], place: str, patience: float = 0.0) -> list[Write]:
    """Creates or patches each object. For `patience` seconds in all, it waits for an operator that is starting: for the
    kinds that it defines, and for its webhooks to answer."""
    loop, done, kinds = asyncio.get_running_loop(), list[Write](), dict[tuple[str, str], Kind]()
    end = loop.time() + patience
    while len(done) < len(objects):
        obj = objects[len(done)]
        key = str(obj.get("apiVersion")), str(obj.get("kind"))
        try:
            kinds[key] = kinds.get(key) or await _kind_of(client, obj, place)
            done.append(await _write(client, kinds[key], obj))
        except StatusError as error:
            may_pass = error.reason == "InternalError" or (error.reason == "NotFound" and may_be_custom(obj))
            if not may_pass or loop.time() >= end:
                raise
            await asyncio.sleep(_RETRY_DELAY)
        else:
            if obj["kind"] == "CustomResourceDefinition":
                end = max(end, loop.time() + _ESTABLISHING)
    return done


async def _kind_of(client: Client, obj: Object, place: str) -> Kind:
    if may_be_custom(obj):
        return custom_kind(obj) or await defined_kind(client, obj)
    if (kind := KINDS.get(str(obj.get("kind")))) is None:
        raise UsageError(f"unknown kind {obj.get('kind')!r}", place=place, remedy=f"one of {', '.join(KINDS)}")
    return kind


async def _write(client: Client, kind: Kind, obj: Object) -> Write:
    try:
        return Write(kind, None, await client.create(dict(obj), validation=strict_validation(obj)))
    except StatusError as error:
        if error.reason != "AlreadyExists":
            raise
    return await _patch(client, kind, name_of(obj), (namespace_of(obj) or "default") if kind.namespaced else "", obj)


async def _patch(client: Client, kind: Kind, name: str, namespace: str, body: Object) -> Write:
    before = await client.get(kind.key, name, namespace)
    how, strict = ("merge", "Strict") if kind.custom else ("strategic", "")
    after = await client.patch(kind.key, name, dict(body), namespace=namespace, type=how, validation=strict)
    return Write(kind, before, after)


async def apply(act: ActionContext) -> ActionResult:
    given = act.arg("object")
    objects = [given] if isinstance(given, Mapping) else list(given)
    done = await write_all(await act.context.client(), objects, act.step.place)
    return _result(act, f"apply {', '.join(write.name for write in done)}", done)


def _before_deleting(act: ActionContext, kind: Kind, obj: Object) -> None:
    """Keeps what was asked for in case the action fails, since a request without an answer may still be carried out."""
    so_far = act.half_done or ActionResult("", args=act.plain_args())
    targets = (*so_far.targets, f"{kind.singular}/{name_of(obj)}")
    objects = (*so_far.objects, (kind.kind, key_of(obj)))
    act.half_done = replace(so_far, name=f"delete {join_names(targets)}", targets=targets, objects=objects)


async def _delete_pods(act: ActionContext) -> ActionResult:
    client, grace, writes = await act.context.client(), act.arg("grace"), []
    chosen = await act.pods_to_remove()
    pods = {POD + key_of(pod): pod for pod in act.observer.objects("Pod")}
    for name in chosen:
        namespace, _, bare = name.removeprefix(POD).partition("/")
        try:
            before = pods.get(name) or await client.get("Pod", bare, namespace)
            _before_deleting(act, KINDS["Pod"], before)
            after = await client.delete("Pod", bare, namespace, grace=None if grace < 0 else round(grace))
            writes.append(Write(KINDS["Pod"], before, after))
        except StatusError as error:
            if error.reason != "NotFound":
                raise
    result = _result(act, f"delete {join_names(chosen)}", writes, "deleted")
    return replace(result, targets=chosen, hits=result.hits or [(name, "was gone already", 0, 0) for name in chosen])


async def delete(act: ActionContext) -> ActionResult:
    if act.arg("targets"):
        return await _delete_pods(act)
    client, namespace, grace = await act.context.client(), act.arg("namespace"), act.arg("grace")
    kind, seconds = await kind_named(client, act.arg("kind")), None if grace < 0 else round(grace)
    where = namespace if kind.namespaced else ""
    name, labels = act.arg("name"), act.arg("labels")
    if not name and not labels:
        raise act.usage_error("delete does not say which objects", "give a name, or labels")
    chosen = [await client.get(kind.key, name, where)] if name else await _choose(act, client, kind, where)
    writes = []
    for obj in chosen:
        _before_deleting(act, kind, obj)
        try:
            writes.append(Write(kind, obj, await client.delete(kind.key, name_of(obj), where, grace=seconds)))
        except StatusError as error:
            if error.reason != "NotFound" or name:
                raise
    named = ", ".join(write.name for write in writes) if name or act.arg("amount") != "all" else ""
    result = _result(act, f"delete {named or f'{len(writes)} {kind.plural} with {labels}'}", writes, "deleted")
    if not writes:
        result.hits = [(f"namespace {where}" if where else "the cluster", f"has no {kind.plural} with {labels}", 0, 0)]
    return result


async def _choose(act: ActionContext, client: Client, kind: Kind, where: str) -> list[Any]:
    """As many objects with the labels as `amount` says, at random among those whose deletion has not begun."""
    labels, word = act.arg("labels"), act.arg("amount")
    found = {name_of(obj): obj for obj in (await client.list(kind.key, where, labels=labels))["items"]}
    if word == "all" or not found:
        return list(found.values())
    names = sorted(name for name, obj in found.items() if not deleting(obj)) or sorted(found)
    target = Target(f"{word} of {kind.plural} with {labels}", (), (), *parse_amount(word, word))
    return [found[name] for name in select_amount(names, target, act.rng)]


async def _object(act: ActionContext) -> tuple[Kind, str]:
    """The kind and name in the argument `object`."""
    word, slash, name = str(act.arg("object")).partition("/")
    if not slash or not name:
        raise act.usage_error(f"{act.arg('object')!r} is not an object", "KIND/NAME, such as deployment/nginx")
    return await kind_named(await act.context.client(), word), name


async def _writer(act: ActionContext) -> Client:
    """Returns a client on the machine `from`, which meets that machine's faults, or else the run's own."""
    if not act.arg("from"):
        return await act.context.client()
    machines = await act.targets("machines", "from")
    if len(machines) != 1:
        raise act.usage_error(f"`from` names {len(machines)} machines", "name one, as in `one of workers`")
    if machines[0] in act.context.switched_off:
        raise act.usage_error(f"{machines[0]} is powered off", "name a machine that is on")
    return act.context.api_client(await act.context.connect(f"writer-on-{machines[0]}", machines[0]))


async def scale(act: ActionContext) -> ActionResult:
    kind, name = await _object(act)
    client, replicas = await _writer(act), act.arg("replicas")
    before = await client.get_scale(kind.key, name, act.arg("namespace"))
    after = await client.scale(kind.key, name, act.arg("namespace"), replicas)
    return _result(act, f"scale {kind.singular}/{name} to {replicas}", [Write(kind, before, after)])


async def patch(act: ActionContext) -> ActionResult:
    kind, name = await _object(act)
    namespace = act.arg("namespace") if kind.namespaced else ""
    write = await _patch(await _writer(act), kind, name, namespace, act.arg("patch"))
    return _result(act, f"patch {write.name}", [write])


async def set_image(act: ActionContext) -> ActionResult:
    kind, name = await _object(act)
    client, image = await _writer(act), act.arg("image")
    obj = await client.get(kind.key, name, act.arg("namespace"))
    template = obj["spec"].get("template", obj)
    containers = [str(c["name"]) for c in template["spec"]["containers"]]
    container = act.arg("container") or containers[0]
    if container not in containers:
        raise act.usage_error(
            f"{kind.singular}/{name} has no container {container!r}", f"one of {', '.join(containers)}"
        )
    pod: dict[str, Any] = {"spec": {"containers": [{"name": container, "image": image}]}}
    body = pod if kind.kind == "Pod" else {"spec": {"template": pod}}
    after = await client.patch(kind.key, name, body, namespace=act.arg("namespace"), type="strategic")
    return _result(act, f"set image of {kind.singular}/{name} to {image}", [Write(kind, obj, after)])
