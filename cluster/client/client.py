"""Typed verbs on objects, over the bus. A client uses one apiserver until that fails, then the next.

Requests are called `<kind in lower case>.<verb>`: pod.get, pod.list, pod.watch, pod.table, pod.create, pod.update,
pod.update-status, pod.patch, pod.delete, pod.delete-collection, pod.bind, deployment.get-scale, ... An update of a
Lease is `lease.renew`. Kinds that a CustomResourceDefinition defines ("Widget.example.com") share `custom.<verb>`, with
the kind in the body. `object.<verb>` is for all kinds at once.

Retries: a request that certainly had no effect (`definite` and `retry`: ServiceUnavailable, TooManyRequests) is sent
again until the timeout; a read also goes to the next apiserver when one does not answer. A write without a response
raises Timeout at once: it may have had its effect, and only the caller knows how to find out. The same holds for
an InternalError that is not `definite`.

A client with several apiservers stands for one behind a balancer: an unready apiserver refuses it and ends its watches
(`apiserver/rotation.py`). A client with one apiserver gets what that answers over HTTPS.

A client with a `limit` takes one token for each call, before the call's timeout begins. Watches take none, as in
client-go. Neither do Events: a scheduler and a kubelet have another client for those, and a controller's have taken
theirs already (`rate_limits.py`).
"""

import asyncio
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from types import TracebackType
from typing import Any, TypedDict, Unpack

from cluster.api.kinds import kind_key
from cluster.api.meta import Object
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc, Stream
from cluster.bus.wire import MAX_OBJECT_DEPTH, nests_deeper, pack, unpack
from cluster.client.events import EventRecorder
from cluster.client.rate_limits import TokenBucket
from cluster.journal.decisions.failed_requests import FailedRequests, symptom_of
from cluster.world.host import Address

Fence = Callable[[], str]

FAILOVER_REASONS = frozenset({"Timeout", "StreamBroken", "ServiceUnavailable"})
"""After these errors the next apiserver is used."""
MIN_BACKOFF, MAX_BACKOFF = 0.05, 1.0
"""Seconds between rounds of attempts."""
BACKOFF = Backoff(MIN_BACKOFF, MAX_BACKOFF)
_MAX_LIST_RESTARTS = 2


class ListOptions(TypedDict, total=False):
    """`labels`, `fields`: selectors in kubectl's syntax. `resource_version`: "" for the store's latest state, "0" for
    the apiserver's cache as it is, else not older than that. `limit` and `continue_`: pages of one snapshot.
    `skip_unreadable`: leave out objects that cannot be decrypted, instead of an error. `priority_level`: the level of a
    stated capacity whose seats the list takes."""

    labels: str
    fields: str
    limit: int
    continue_: str
    skip_unreadable: bool
    resource_version: str
    priority_level: str


class DeleteOptions(TypedDict, total=False):
    """`uid`, `resource_version`: preconditions. `grace`: seconds, None for the object's own. `propagation`:
    "Background", "Foreground", "Orphan" or "" for the kind's default."""

    uid: str
    resource_version: str
    grace: int | None
    propagation: str
    dry_run: bool


class WatchOptions(TypedDict, total=False):
    """`resource_version`: events after that revision; "" or "0": first an ADDED event for each existing object."""

    resource_version: str
    labels: str
    fields: str
    skip_unreadable: bool


class PatchOptions(TypedDict, total=False):
    """The options of a patch. `type` is json, merge or strategic, and `validation` is as in `Client.create`."""

    type: str
    namespace: str
    subresource: str
    dry_run: bool
    validation: str


def strict_validation(obj: Mapping[str, Any]) -> str:
    """Returns the `validation` with which unknown fields of a user's object are refused, whatever its kind."""
    return "Strict" if "." in kind_key(obj) else ""


class ApiserverPool:
    """The apiserver in use; shared by a client and those derived from it."""

    def __init__(self, names: Sequence[Address]) -> None:
        if not names:
            raise ValueError("a client needs at least one apiserver")
        self.names = tuple(names)
        self._index = 0
        self.latency = 0.0
        """Seconds that the last successful request took."""
        self.watchers: dict[Address, list[Callable[[], None]]] = {name: [] for name in names}
        """The reflectors that watch each apiserver. They are called when another one has served a request."""

    @property
    def current(self) -> Address:
        return self.names[self._index]

    def addressed(self, body: Mapping[str, Any]) -> Mapping[str, Any]:
        """Returns the body of a request, which says whether this client could use another apiserver."""
        return {**body, "balanced": True} if len(self.names) > 1 else body

    def record_success(self, server: Address) -> None:
        for other, watchers in self.watchers.items():
            if other != server:
                for notify in watchers:
                    notify()

    def fail_over(self, server: Address) -> None:
        """`server` failed: use the next from now on, unless another request has already switched."""
        if self.current == server:
            self._index = (self._index + 1) % len(self.names)


class Client:
    """All verbs raise StatusError. The caller owns the objects that it gets. `kind` is the kind's key: "Pod",
    "Widget.example.com", or "Widget.example.com/v1" to use the printer columns and validation of that version.

    `timeout`: seconds for one attempt. All attempts of a write share it; a read has as much for each apiserver."""

    def __init__(self, rpc: Rpc, apiservers: Sequence[Address], *, timeout: float, user: str = "") -> None:
        self.rpc = rpc
        self.timeout = timeout
        self.user = user
        self.servers = ApiserverPool(apiservers)
        self.failures = FailedRequests(rpc)
        self.fence: Fence | None = None
        """Called right before each write: the reason why it must not be sent, or ""."""
        self.limit: TokenBucket | None = None
        self._named: dict[str, Client] = {}
        self._recorder: EventRecorder | None = None
        self.retries = True
        """Without retries, each call is one request, and raises its error."""
        self.event_delay = 0.0
        """Seconds for which an Event waits for others that can share its request."""
        self.event_retry = 0.0
        """Seconds until an Event that has reached no apiserver is sent again. With 0 it is dropped."""

    @property
    def server(self) -> Address:
        """The apiserver in use."""
        return self.servers.current

    def with_timeout(self, seconds: float) -> Client:
        """The same client with another timeout; both always use the same apiserver.

        It has no `limit`, so that renewals of Leases, heartbeats and probes never wait behind other requests."""
        other = Client(self.rpc, self.servers.names, timeout=seconds, user=self.user)
        other.servers = self.servers
        other.failures = self.failures
        other.fence = self.fence
        other.retries = self.retries
        return other

    def named(self, name: str, limit: TokenBucket | None) -> Client:
        """Returns the client of this name, which the first call makes with this `limit`. It uses the same apiserver as
        this one, and obeys this one's fence, also one that is set later."""
        if name not in self._named:
            other = self._named[name] = self.with_timeout(self.timeout)
            other.fence = lambda: self.fence() if self.fence is not None else ""
            other.limit = limit
        return self._named[name]

    # ── reading ──────────────────────────────────────────────────────────────────────────────────────────────

    async def get(self, kind: str, name: str, namespace: str = "", *, resource_version: str = "") -> Object:
        """The object. Linearizable; with resource_version="0" from the apiserver's cache."""
        return await self._read(kind, "get", name=name, namespace=namespace, resourceVersion=resource_version)

    async def list(self, kind: str, namespace: str = "", **options: Unpack[ListOptions]) -> Object:
        """{"kind": "PodList", "metadata": {"resourceVersion", "continue"?, "remainingItemCount"?}, "items": [...]}.
        `namespace`: "" for all."""
        answer = await self._read_whole(kind, "list", ("items",), namespace=namespace, **_list_body(options))
        answer["items"] = [unpack(item) for item in answer["items"]]
        return answer

    async def table(
        self, kind: str, namespace: str = "", *, name: str = "", wide: bool = False, **options: Unpack[ListOptions]
    ) -> Object:
        """The server's printer columns: {"columns": [str], "rows": [[str]], "objects": [{kind, name, namespace, labels,
        uid}], "metadata": {...}}, one row for each object. `name`: this object only, or NotFound."""
        body = _list_body(options)
        return await self._read_whole(
            kind, "table", ("rows", "objects"), namespace=namespace, name=name, wide=wide, **body
        )

    def watch(self, kind: str, namespace: str = "", **options: Unpack[WatchOptions]) -> Watch:
        """`async with client.watch(...) as events: async for event in events`; event is {"type": ADDED, MODIFIED,
        DELETED or BOOKMARK, "object": ...}. Raises StatusError: Expired (list again), StreamBroken (watch again)."""
        body = _request_body(
            namespace=namespace,
            resourceVersion=options.get("resource_version", ""),
            labels=options.get("labels", ""),
            fields=options.get("fields", ""),
            skipUnreadable=options.get("skip_unreadable", False),
        )
        server = self.servers.current
        name, body = _bus_request(kind, "watch", body)
        return Watch(self.servers, server, self.rpc.stream(server, name, self.servers.addressed(body)))

    async def list_all(self, exclude: Sequence[str] = (), *, resource_version: str = "") -> Object:
        """The metadata of all objects except those of the kinds in `exclude`: {"metadata": {"resourceVersion"},
        "items": [{apiVersion, kind, metadata}]}. CustomResourceDefinitions are complete."""
        body = _request_body(but=list(exclude), resourceVersion=resource_version)
        answer: Object = await self._call("object.list", body, read=True)
        answer["items"] = [unpack(item) for item in answer["items"]]
        return answer

    def watch_all(self, exclude: Sequence[str] = (), *, resource_version: str) -> Watch:
        """Like `watch`, for all kinds but those in `exclude`, with objects as in `list_all`. The order is the store's;
        kinds that are defined later are included."""
        server = self.servers.current
        body = _request_body(but=list(exclude), resourceVersion=resource_version)
        return Watch(self.servers, server, self.rpc.stream(server, "object.watch", self.servers.addressed(body)))

    async def get_scale(self, kind: str, name: str, namespace: str) -> Object:
        """The autoscaling/v1 Scale of a Deployment or ReplicaSet."""
        return await self._read(kind, "get-scale", name=name, namespace=namespace)

    async def list_metric_values(self, namespace: str, metric: str, **wanted: str) -> Object:
        """{"items": [{name, value, at}]}. `wanted`: kind, name, labels (a selector) and metricLabels; without a kind,
        values from outside the cluster. See `cluster/apiserver/registry/custom_metrics.py`."""
        verb = "metricvalue.list" if wanted.get("kind") else "externalmetric.list"
        answer: Object = await self._call(verb, _request_body(namespace=namespace, metric=metric, **wanted), read=True)
        return answer

    async def ready(self) -> bool:
        """Whether the apiserver in use has loaded its watch cache."""
        return bool(await self._call("apiserver.ready", {}, read=True))

    async def health(self) -> Mapping[str, bool]:
        """Returns the checks of /readyz of the apiserver in use. /livez has the same without `shutdown`."""
        checks: Mapping[str, bool] = await self._call("apiserver.health", {}, read=True)
        return checks

    async def request_progress(self, revision: int) -> None:
        """Ask for a bookmark on the watches of this client's reflectors as soon as they have reached `revision`. Best
        effort: a periodic one comes anyway."""
        for server, watchers in self.servers.watchers.items():
            if watchers:
                with suppress(StatusError):
                    body = {"resourceVersion": str(revision)}
                    await self.rpc.call(server, "apiserver.progress", body, timeout=self.timeout)

    # ── writing ──────────────────────────────────────────────────────────────────────────────────────────────

    async def create(self, obj: Object, *, dry_run: bool = False, validation: str = "") -> Object:
        """Returns the new object. `validation` is "Strict", "Warn" or "Ignore", and says what happens to unknown
        fields. By default they are refused in a built-in kind, and pruned from a custom resource."""
        return await self._write(kind_key(obj), "create", object=obj, dryRun=dry_run, fieldValidation=validation)

    async def create_events(self, events: Sequence[Object]) -> Sequence[str]:
        """Up to 100 in one request. For each "", or the reason why it was not created."""
        answer = await self._write("Event", "create", object={"apiVersion": "v1", "kind": "EventList", "items": events})
        return list(answer["reasons"])

    async def update(
        self, obj: Object, *, subresource: str = "", dry_run: bool = False, validation: str = ""
    ) -> Object:
        """Replaces the object; its metadata.resourceVersion, if there is one, is a precondition. `subresource`:
        "status", "finalize", or "scale" (`obj` is a Scale with its owner's `kind`)."""
        kind = kind_key(obj)
        verb = f"update-{subresource}" if subresource else "renew" if kind == "Lease" else "update"
        return await self._write(kind, verb, object=obj, dryRun=dry_run, fieldValidation=validation)

    async def scale(self, kind: str, name: str, namespace: str, replicas: int, *, resource_version: str = "") -> Object:
        """Sets spec.replicas; returns the new Scale."""
        meta = {"name": name, "namespace": namespace, "resourceVersion": resource_version}
        scale = {"kind": kind, "metadata": meta, "spec": {"replicas": replicas}}
        return await self.update(scale, subresource="scale")

    async def patch(self, kind: str, name: str, patch: Any, **options: Unpack[PatchOptions]) -> Object:
        """`patch`: an object, or a list of operations for type "json". A resourceVersion in it is a precondition."""
        subresource = options.get("subresource", "")
        return await self._write(
            kind,
            f"patch-{subresource}" if subresource else "patch",
            name=name,
            namespace=options.get("namespace", ""),
            patch=patch,
            type=options.get("type", "merge"),
            dryRun=options.get("dry_run", False),
            fieldValidation=options.get("validation", ""),
        )

    async def delete(self, kind: str, name: str, namespace: str = "", **options: Unpack[DeleteOptions]) -> Object:
        """The object after the request: removed, or waiting for finalizers or its grace period (`cache.is_removed`)."""
        return await self._write(kind, "delete", name=name, namespace=namespace, **_delete_body(options))

    async def delete_collection(
        self, kind: str, namespace: str = "", *, labels: str = "", fields: str = "", **options: Unpack[DeleteOptions]
    ) -> Sequence[Object]:
        """Deletes each matching object; returns them as `delete` does. A namespaced kind needs `namespace`."""
        body = _delete_body(options)
        body = _request_body(namespace=namespace, labels=labels, fields=fields, **body)
        answer = await self._call(*_bus_request(kind, "delete-collection", body))
        return list(answer["items"])

    async def purge(self, namespace: str) -> Mapping[str, int]:
        """Deletes all objects in a namespace; returns the number that was found of each kind. {}: it is empty."""
        answer: Mapping[str, int] = (await self._call("object.purge", _request_body(namespace=namespace)))["found"]
        return answer

    async def bind(self, namespace: str, pod: str, node: str, uid: str = "") -> Object:
        """Binds a pod to a node; Conflict if it is bound already. Returns the pod."""
        return await self._write("Pod", "bind", namespace=namespace, name=pod, node=node, uid=uid)

    async def create_token(self, namespace: str, account: str, spec: Object) -> Object:
        """A TokenRequest with the token of a ServiceAccount in its status. `spec`: as in the API."""
        return await self._write("ServiceAccount", "token", namespace=namespace, name=account, object={"spec": spec})

    async def review(self, kind: str, spec: Object) -> Object:
        """Returns the status of a TokenReview or a SubjectAccessReview."""
        status: Object = await self._call(f"{kind.lower()}.create", {"spec": spec}, read=True)
        return status

    async def evict(self, namespace: str, pod: str, *, grace: int | None = None) -> Object:
        """Evicts the pod (PodDisruptionBudgets apply); returns it as `delete` does."""
        return await self._write("Pod", "evict", namespace=namespace, name=pod, grace=grace)

    def event(self, about: Object, type: str, reason: str, message: str, *, source: str = "") -> None:
        """Records an Event in the background; equal ones become one with a count. `type`: Normal or Warning. `source`:
        the component that it names; "": this host's. An Event that an apiserver refuses is lost, as in Kubernetes."""
        if self._recorder is None:
            self._recorder = EventRecorder(self, self.rpc.host)
            self._recorder.delay = self.event_delay
            self._recorder.retry = self.event_retry
        self._recorder.record(about, type, reason, message, source)

    # ── requests ─────────────────────────────────────────────────────────────────────────────────────────────

    async def _read(self, kind: str, verb: str, **body: Any) -> Object:
        answer: Object = await self._call(*_bus_request(kind, verb, _request_body(**body)), read=True)
        return answer

    async def _read_whole(self, kind: str, verb: str, parts: Sequence[str], **body: Any) -> Object:
        """Reads a list that may be too long for one message, and joins the `parts` of the answers.

        It begins again if the list's revision expires on the way, as after a failover to a restarted apiserver."""
        answer, restarts = await self._read(kind, verb, **body), 0
        while not body["limit"] and (token := answer["metadata"].get("continue")):
            try:
                more = await self._read(kind, verb, **{**body, "continue": token})
            except StatusError as error:
                if error.reason != "Expired" or restarts == _MAX_LIST_RESTARTS:
                    raise
                answer, restarts = await self._read(kind, verb, **body), restarts + 1
            else:
                answer = more | {part: answer[part] + more[part] for part in parts}
        return answer

    async def _write(self, kind: str, verb: str, **body: Any) -> Object:
        _check_depth(body.get("object") or body.get("patch"))
        if self.user:
            body["user"] = self.user
        answer: Object = await self._call(*_bus_request(kind, verb, _request_body(**body)))
        return answer

    async def _call(self, kind: str, body: Mapping[str, Any], *, read: bool = False) -> Any:
        if self.limit is not None and not kind.startswith("event."):
            await self.limit.take()  # the fence is asked afterwards, since a Lease can run out meanwhile
        loop = asyncio.get_running_loop()
        count = len(self.servers.names)
        end = loop.time() + self.timeout * (count if read else 1)
        delays, tries = BACKOFF.delays(), 0
        body = self.servers.addressed(body)
        while True:
            if not read and self.fence is not None and (why := self.fence()):
                self.rpc.host.mark("write-fenced")
                raise StatusError("ServiceUnavailable", why)
            server = self.servers.current
            sent = loop.time()
            timeout = min(self.timeout, end - sent)
            try:
                answer = await self.rpc.call(server, kind, body, timeout=timeout)
                self.servers.latency = loop.time() - sent
                self.servers.record_success(server)
                if self.failures.is_failing and _needs_store(kind, body, read=read):
                    self.failures.served(server)
                return answer
            except StatusError as error:
                tries += 1
                if _is_failure_of_server(error) and not kind.startswith("event."):  # no work waits for an Event
                    self.failures.failed(server, symptom_of(error), kind, loop.time() - sent)
                # An apiserver that names the store's new leader knows it already; the others may not.
                if _is_failure_of_server(error) and not error.details.get("leader"):
                    self.servers.fail_over(server)
                    self.rpc.host.mark("apiserver-unavailable")
                if not self._may_repeat(error, read=read):
                    raise
                # Wait once all apiservers have been tried.
                wait = next(delays) if tries % count == 0 or error.reason == "TooManyRequests" else 0.0
                if loop.time() + wait >= end:
                    raise
                if wait:
                    await asyncio.sleep(wait)

    def _may_repeat(self, error: StatusError, *, read: bool) -> bool:
        if not self.retries or error.details.get("retryAfterSeconds") == 0 or error.details.get("aheadOfStore"):
            return False
        if error.details.get("storeFailed"):  # this apiserver has waited long enough
            return error.definite and len(self.servers.names) > 1
        return (error.definite and error.retry) or (read and error.reason in FAILOVER_REASONS)


def _is_failure_of_server(error: StatusError) -> bool:
    return error.reason in FAILOVER_REASONS or bool(error.details.get("storeFailed"))


def _needs_store(kind: str, body: Mapping[str, Any], *, read: bool) -> bool:
    """An apiserver that has lost the store still answers the other requests from its cache."""
    return not read or (kind.endswith((".get", ".list")) and "resourceVersion" not in body)


class Watch:
    """One watch stream: an async context manager and iterator of events."""

    def __init__(self, servers: ApiserverPool, server: Address, stream: Stream) -> None:
        self.server = server
        self._servers = servers
        self._stream = stream
        self._events: deque[Any] = deque()

    async def __aenter__(self) -> Watch:
        await self._stream.__aenter__()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._stream.__aexit__(kind, error, trace)

    def __aiter__(self) -> Watch:
        return self

    async def __anext__(self) -> Object:
        while not self._events:
            try:
                self._events.extend(await anext(self._stream))
            except StatusError as error:
                if error.reason in FAILOVER_REASONS:
                    self._servers.fail_over(self.server)
                raise
        event: Object = unpack(self._events.popleft())
        return event


def _bus_request(kind: str, verb: str, body: dict[str, Any]) -> tuple[str, dict[str, Any]]:
    """The request's name on the bus, and its body."""
    if "." in kind:
        key, _, version = kind.partition("/")
        return f"custom.{verb}", {**body, "kind": key, **({"version": version} if version else {})}
    return f"{kind.lower()}.{verb}", body


def _check_depth(sent: Any) -> None:
    """Raises BadRequest for an object that is too deep. The bus would drop its request without an answer."""
    try:
        deep = nests_deeper(sent, pack(sent), MAX_OBJECT_DEPTH + 8)  # with its managed fields
    except UnicodeError:
        raise
    except ValueError:  # msgpack's own limit of depth
        deep = True
    if deep:
        raise StatusError("BadRequest", f"the object is more than {MAX_OBJECT_DEPTH} levels deep")


def _request_body(**values: Any) -> dict[str, Any]:
    """Leaves out "", False, 0 and None; but `grace` may be 0."""
    return {k: v for k, v in values.items() if v or (k == "grace" and v is not None) or k == "patch"}


def _list_body(options: ListOptions) -> dict[str, Any]:
    return {
        "labels": options.get("labels", ""),
        "fields": options.get("fields", ""),
        "skipUnreadable": options.get("skip_unreadable", False),
        "limit": options.get("limit", 0),
        "continue": options.get("continue_", ""),
        "resourceVersion": options.get("resource_version", ""),
        "priorityLevel": options.get("priority_level", ""),
    }


def _delete_body(options: DeleteOptions) -> dict[str, Any]:
    return {
        "uid": options.get("uid", ""),
        "resourceVersion": options.get("resource_version", ""),
        "grace": options.get("grace"),
        "propagation": options.get("propagation", ""),
        "dryRun": options.get("dry_run", False),
    }
