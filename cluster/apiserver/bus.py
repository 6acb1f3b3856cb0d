"""Requests over the bus: which there are, and how the pipeline reads them.

Served are KIND.VERB for every kind ("pod.create", "deployment.update-scale", "pod.watch"), custom.VERB for kinds that
are defined at run time, object.VERB for all kinds at once, podmetrics.VERB, nodemetrics.VERB, tokenreview.create,
subjectaccessreview.create, apiserver.ready, apiserver.health and apiserver.progress. The body is a map of arguments.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from cluster.api.kinds import KINDS, Kind
from cluster.apiserver.apiextensions.served_kinds import UNKNOWN
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.audit.policy import AuditRecord
from cluster.apiserver.auth.attributes import UserInfo
from cluster.apiserver.auth.bus_users import user_of_host
from cluster.apiserver.call import MAX_MARGIN, SHARE, Call
from cluster.apiserver.flowcontrol import too_many_requests, width_of_list
from cluster.apiserver.pipeline import ApiRequest
from cluster.apiserver.registry.reads import WatchSink
from cluster.apiserver.rest.request_info import ReviewInfo
from cluster.apiserver.rest.review_kinds import METRIC_KINDS, REVIEW_KINDS, ReviewKind
from cluster.apiserver.rest.reviews import answer_review
from cluster.apiserver.turnstile import Turnstile
from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Sender
from cluster.bus.stream import ItemBundler
from cluster.bus.wire import pack

if TYPE_CHECKING:
    from cluster.apiserver.component import Apiserver

RequestKind = Kind | ReviewKind
Handler = Callable[[Any, Call], Awaitable[Any]]
CUSTOM_VERBS = ("get", "list", "table", "create", "update", "patch", "delete", "delete-collection", "update-status",
                "patch-status", "get-scale", "update-scale", "patch-scale")  # fmt: skip
"""What may be done with objects of a kind that was defined at run time."""
ANY_KIND = Kind("Object", "", "", "objects", "object")
"""The kind of requests for all kinds."""
URGENT_KINDS = ("Lease", "Node")
"""Kubernetes: the priority levels leader-election and node-high."""
AUDIT_VERBS: Mapping[str, tuple[str, str]] = {
    "renew": ("update", ""),
    "delete-collection": ("deletecollection", ""),
    "update-finalize": ("update", "finalize"),
    "bind": ("create", "binding"),
    "evict": ("create", "eviction"),
    "token": ("create", "token"),
}
"""(verb, subresource) in HTTP requests, where they are not in the verb's own name ("update-status")."""


class BusRequest(ApiRequest[Any]):
    """A message of the bus."""

    def __init__(self, server: Apiserver, kind: RequestKind, message: Request, handler: Handler) -> None:
        self._server = server
        self._kind = kind
        self._message = message
        self._handler = handler
        self._verb = message.kind.partition(".")[2]
        capacity = server.capacity
        self._capacity = capacity if capacity and capacity.applies_to(message.src, self._verb) else None
        if self._capacity is not None and type(message.body) is dict:
            self.priority_level = str(message.body.get("priorityLevel", ""))

    async def authenticate(self) -> None:
        self.user = user_of_host(self._message.src)

    def describe(self) -> AuditRecord:
        return audit_record(self._object_kind(), self._verb, self._message.body, self.user)

    def seats(self) -> int:
        if self._capacity is None:
            return 0
        if self._verb == "list" and isinstance(self._kind, Kind) and self._kind is not ANY_KIND:
            return width_of_list(self._server.reads.count(self._kind))
        return 1

    def decode(self) -> Call:
        message, now = self._message, asyncio.get_running_loop().time()
        timeout = message.deadline - now if message.deadline else self._server.config.timing.request_timeout
        seconds = SHARE * timeout
        if self._server.has_slow_disk:  # then many answers come in the last tenth, and a Lease can depend on one
            seconds = max(seconds, timeout - MAX_MARGIN)
        return Call(
            Arguments(message.body),
            now + seconds,
            request=message,
            annotations=self.audit.annotations,
            verb=self._verb,
            client=message.src,
            size=len(pack(message.body)) if self._server.offload.active else 0,
        )

    @property
    def kind(self) -> str:
        return self._object_kind().kind

    async def handle(self, call: Call | None) -> Any:
        assert call is not None
        if self._capacity is None:
            answer = await self._handler(self._kind, call)
        else:
            answer = await self._capacity.serve(call, partial(self._handler, self._kind, call))
        if self._verb != "watch":
            self.audit.set_response_object(answer)
        return answer

    def status_of(self, answer: Any) -> int:
        if self._verb == "watch":
            return 0
        return 201 if http_verb(self._verb, {})[0] == "create" else 200

    def _object_kind(self) -> RequestKind:
        if self._kind is not ANY_KIND:
            return self._kind
        return self._server.custom_kinds.find_kind_of_request(self._message.body) or ANY_KIND


def http_verb(verb: str, args: Mapping[str, Any]) -> tuple[str, str]:
    """(verb, subresource) of the same request over HTTPS."""
    if verb in AUDIT_VERBS:
        return AUDIT_VERBS[verb]
    if verb == "table":
        return "get" if args.get("name") else "list", ""
    means, _, subresource = verb.partition("-")
    return means, subresource


def audit_record(kind: RequestKind, verb: str, body: Any, user: UserInfo) -> AuditRecord:
    """What the audit log says of a request on the bus: the URL and the verb that it has over HTTPS."""
    args = body if type(body) is dict else {}
    means, subresource = http_verb(verb, args)
    sent = args.get("object") if "object" in args else args.get("patch")
    meta = sent.get("metadata") if type(sent) is dict and type(sent.get("metadata")) is dict else {}
    name = str(args.get("name") or (meta or {}).get("name") or "")
    namespace = str(args.get("namespace") or (meta or {}).get("namespace") or "") if kind.namespaced else ""
    if kind.namespaced and not namespace and means not in ("list", "watch", "deletecollection"):
        namespace = "default"
    url = _url(kind, namespace, name if means != "create" or subresource else "", subresource)
    record = AuditRecord(url, means, user, kind.group, kind.version, kind.plural, subresource, namespace, name)
    record.request_object = sent
    record.agent = "bus"
    return record


def _url(kind: RequestKind, namespace: str, name: str, subresource: str) -> str:
    root = f"/apis/{kind.group}/{kind.version}" if kind.group else f"/api/{kind.version}"
    within = f"/namespaces/{namespace}" if namespace else ""
    return f"{root}{within}/{kind.plural}" + (f"/{name}" if name else "") + (f"/{subresource}" if subresource else "")


def _is_balanced(message: Request) -> bool:
    return type(message.body) is dict and message.body.get("balanced") is True


class BusHandlers:
    """Registers what an apiserver serves on the bus."""

    def __init__(self, server: Apiserver) -> None:
        self._server = server
        self._bookmarks = ItemBundler(server.host, "bookmark.watch")
        self._turnstile = Turnstile()

    def register(self) -> None:
        server, rpc = self._server, self._server.rpc
        rpc.serve("apiserver.ready", partial(self._serve, KINDS["Namespace"], self._ready))
        rpc.serve("apiserver.health", self._health)
        rpc.serve("apiserver.progress", self._progress)
        rpc.serve("object.list", partial(self._serve, ANY_KIND, lambda _, call: server.all_kinds.list(call)))
        rpc.serve("object.purge", partial(self._serve, ANY_KIND, lambda _, call: server.all_kinds.purge(call)))
        rpc.serve_stream("object.watch", partial(self._watch, ANY_KIND))
        for verb in CUSTOM_VERBS:
            rpc.serve(f"custom.{verb}", partial(self._serve, ANY_KIND, partial(self._custom, verb)))
        rpc.serve_stream("custom.watch", self._watch_custom)
        for review in REVIEW_KINDS:
            if review.kind in ("TokenReview", "SubjectAccessReview"):
                rpc.serve(f"{review.kind.lower()}.create", partial(self._serve, review, self._review))
        for metrics in METRIC_KINDS:
            for verb in metrics.verbs:
                rpc.serve(f"{metrics.kind.lower()}.{verb}", partial(self._serve, metrics, partial(self._metrics, verb)))
        for kind in KINDS.values():
            for verb, handler in server.handlers_for(kind).items():
                rpc.serve(f"{kind.key.lower()}.{verb}", partial(self._serve, kind, handler))
            rpc.serve_stream(f"{kind.key.lower()}.watch", partial(self._watch, kind))

    async def _serve(self, kind: RequestKind, handler: Handler, message: Request) -> Any:
        self._require_open_port()
        if _is_balanced(message):
            self._server.rotation.admit()
        if kind.kind not in URGENT_KINDS:
            await self._turnstile.enter()
            if 0 < message.deadline < asyncio.get_running_loop().time():  # its client has given up
                raise too_many_requests()
        return await self._server.pipeline.serve(BusRequest(self._server, kind, message, handler))

    def _require_open_port(self) -> None:
        if self._server.has_closed_port:
            name = self._server.host.name
            raise StatusError("ServiceUnavailable", f"{name} is shutting down", {"asked": [name]})

    async def _ready(self, kind: Kind, call: Call) -> bool:
        await self._server.cacher.ready()
        return True

    async def _health(self, message: Request) -> dict[str, bool]:
        await self._server.check_store()
        return self._server.readiness_checks()

    async def _progress(self, message: Request) -> None:
        """Bookmarks for the sender's watches, once the cache has the revision that it names."""
        server = self._server
        with suppress(TimeoutError):
            async with asyncio.timeout(SHARE * server.config.timing.request_timeout):
                await server.cacher.wait_for_revision(Arguments(message.body).revision() or 0)
                server.broadcaster.bookmark_for(message.src, server.cache.revision)

    async def _custom(self, verb: str, kind: Kind, call: Call) -> Any:
        """Of a kind that the request names, because it was defined at run time."""
        kind = self._server.custom_kinds.kind_of_request(call.args)
        handler = self._server.handlers_for(kind).get(verb)
        if handler is None:
            raise StatusError("NotFound", UNKNOWN)
        return await handler(kind, call)

    async def _review(self, kind: ReviewKind, call: Call) -> Any:
        """Returns only the status, so that no audit log gets the token."""
        body, user = {"spec": call.args.any("spec")}, user_of_host(call.client)
        auth, authorizers = self._server.auth, self._server.pipeline.authorizers
        return (await answer_review(ReviewInfo(kind), body, user, auth, authorizers, call.time_left()))["status"]

    async def _metrics(self, verb: str, kind: ReviewKind, call: Call) -> Any:
        api, resource, args = self._server.metrics_api, kind.kind.removesuffix("Metrics"), call.args
        if verb == "get":
            return await api.get_metrics(resource, args.text("namespace"), args.text("name"))
        found = await api.list_metrics(resource, args.text("namespace"), args.text("labels"))
        return {**found, "items": [pack(item) for item in found["items"]]}  # as in every list on the bus

    async def _watch(self, kind: Kind, message: Request, sender: Sender) -> None:
        """Until the reader leaves, or the events that it would need are no longer kept."""
        self._require_open_port()
        server = self._server

        def send_bookmark(events: list[bytes]) -> None:
            """A host gets its bookmarks in one message, unless a fault may be aimed at this watch."""
            is_unused = kind is not ANY_KIND and server.cache.is_unused(kind.key)
            if is_unused or not server.host.has_selective_faults():
                self._bookmarks.send(sender, events)
            else:
                sender.send(events)

        timeout = server.config.timing.request_timeout
        sink = WatchSink(sender.send, timeout=timeout, user=sender.to, send_bookmark=send_bookmark)

        async def open_watch(kind: Kind, call: Call) -> Callable[[], Awaitable[None]]:
            if kind is ANY_KIND:
                return partial(server.all_kinds.watch, call.args, sink)
            if "watch" not in kind.verbs:  # a stream that is not served would look broken, and be opened again
                raise StatusError("MethodNotAllowed", f"{kind.group_resource} cannot be watched")
            return partial(server.reads.watch, kind, call.args, sink)

        request = BusRequest(server, kind, message, open_watch)
        run = await server.pipeline.serve(request)
        if _is_balanced(message):
            run = partial(server.rotation.serve_stream, run)
        await request.audit.track_stream(run)()

    async def _watch_custom(self, message: Request, sender: Sender) -> None:
        await self._server.cacher.ready()
        kind = self._server.custom_kinds.kind_of_request(Arguments(message.body))
        await self._watch(kind, message, sender)
