"""The apiserver's classes and the steps of a request as 7bdfb46 had them, before there was one pipeline."""

import asyncio
import copy
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster._base.errors import StatusError
from cluster._kubernetes.api.kind import Kind
from cluster._kubernetes.api.meta import Object
from cluster._kubernetes.apiserver import arguments, errors
from cluster._kubernetes.apiserver.audit.context import AuditContext
from cluster._kubernetes.apiserver.audit.log import AuditLog
from cluster._kubernetes.apiserver.audit.policy import AuditRecord
from cluster._kubernetes.apiserver.auth.attributes import ANONYMOUS, Attributes, Authorizer, UserInfo
from cluster._kubernetes.apiserver.auth.bus_users import user_of_host
from cluster._kubernetes.apiserver.bus import audit_record
from cluster._kubernetes.apiserver.call import SHARE, Call
from cluster._kubernetes.apiserver.fault_injection import REASONS
from cluster._kubernetes.apiserver.flowcontrol import FlowController, Ticket, too_many_requests
from cluster._kubernetes.apiserver.pipeline import DECISION_ANNOTATION, MAX_QUEUE_WAIT
from cluster._kubernetes.apiserver.registry.decoder import require_well_formed
from cluster._kubernetes.apiserver.rest import handlers
from cluster._kubernetes.apiserver.rest.http_messages import HttpRequest
from cluster._kubernetes.apiserver.rest.request_attributes import attributes_of
from cluster._kubernetes.apiserver.rest.request_info import RequestInfo, ResourceInfo
from cluster._kubernetes.apiserver.rest.streaming.watch import serve_watch
from cluster._legacy.adapters.stand_in import StandIn
from cluster._world.host import Host
from cluster._world.rpc import Request
from cluster._world.wire import pack

Work = Callable[[Call], Awaitable[Any]]


class Apiserver:
    def is_open(self: Any) -> bool:
        return bool(self.pipeline.ready.is_set())

    def is_settled(self: Any) -> bool:
        return bool(self.pipeline.roles_ready.is_set())

    async def connect(self: Any, kind: Kind, subresource: str, pod: Object, call: Call) -> None:
        await self.verbs.connect(kind, subresource, pod, call)


class Arguments:
    def object(self: Any, kind: Kind, *, typed: bool = True) -> Object:
        return require_well_formed(kind, self._body.get("object"), typed=typed)


class MetricsApi:
    def register(self: Any) -> None:
        async def answer(request: Request) -> Any:
            args = arguments.Arguments(request.body)
            kind, _, verb = request.kind.capitalize().partition("metrics.")
            if verb == "get":
                return await self.get_metrics(kind, args.text("namespace"), args.text("name"))
            found = await self.list_metrics(kind, args.text("namespace"), args.text("labels"))
            return {**found, "items": [pack(item) for item in found["items"]]}

        for name in ("nodemetrics.list", "nodemetrics.get", "podmetrics.list", "podmetrics.get"):
            self._rpc.serve(name, answer)


class Handlers:
    def __init__(self: Any, server: Any, address: str, authorizers: Sequence[Authorizer] = ()) -> None:
        handlers.Handlers.__init__(self, server, address)
        if authorizers:  # they hold for these handlers only, not for others of the same server
            self._server = copy.copy(server)
            self._server.pipeline = copy.copy(server.pipeline)
            self._server.pipeline.authorizers = authorizers


class Http(HttpRequest):
    def __init__(
        self, method: str, path: str, query: Mapping[str, str] | None = None, headers: Mapping[str, str] | None = None,
        body: bytes = b"", who: UserInfo = ANONYMOUS, values: Mapping[str, Sequence[str]] | None = None, uri: str = "",
        source: str = "", passage: Passage | None = None, named: RequestInfo | None = None,
    ) -> None:  # fmt: skip
        super().__init__(method, path, query or {}, headers or {}, body, who, values or {}, uri, source, named)
        self.passage = passage


class Record(AuditRecord, metaclass=StandIn):
    def __init__(
        self, id: str, uri: str, verb: str, who: UserInfo, received: float, group: str = "", version: str = "",
        resource: str = "", subresource: str = "", namespace: str = "", name: str = "",
        impersonated: UserInfo | None = None, source: str = "", agent: str = "",
        annotations: dict[str, str] | None = None, code: int = 0, status: Object | None = None, sent: Any = None,
        answered: Any = None,
    ) -> None:  # fmt: skip
        AuditRecord.__init__(
            self, uri, verb, who, group, version, resource, subresource, namespace, name, impersonated, source, agent,
            id, received, {} if annotations is None else annotations, code, status or {}, sent, answered,
        )  # fmt: skip


def record(kind: Kind, verb: str, body: Any, who: UserInfo, about: tuple[str, float]) -> AuditRecord:
    made = audit_record(kind, verb, body, who)
    made.id, made.received = about
    return made


async def audited(
    log: AuditLog | None, kind: Kind, request: Request, now: float, work: Callable[[dict[str, str]], Awaitable[Any]]
) -> Any:
    verb = request.kind.rpartition(".")[2]
    about = audit_record(kind, verb, request.body, user_of_host(request.src))
    audit = AuditContext(log)
    audit._received = now
    audit.begin(lambda: about)
    try:
        answer = await work(audit.annotations)
    except StatusError as error:
        audit.fail(error)
        raise
    audit.set_response_object(answer)
    audit.complete(201 if about.verb == "create" else 200)
    return answer


async def harmed(
    host: Host, request: Request, kind: str, work: Callable[[], Awaitable[Any]], *, opens: bool = False
) -> Any:
    effect = host.faults.request(request.src, request.kind.partition(".")[2], kind)
    if effect.seconds:
        await asyncio.sleep(effect.seconds)
    if not effect.code:
        return await work()
    if effect.done and not opens:
        await work()
    raise StatusError(REASONS[effect.code], f"a fault of {host.name}", {"injected": True})


async def serve(request: Request, default_timeout: float, ready: Callable[[], bool], work: Work) -> Any:
    now = asyncio.get_running_loop().time()
    seconds = request.deadline - now if request.deadline else default_timeout
    call = Call(arguments.Arguments(request.body), now + SHARE * seconds, request=request)
    try:
        async with asyncio.timeout_at(call.deadline):
            return await work(call)
    except TimeoutError:
        raise errors.timed_out(written=call.wrote) if call.wrote or ready() else errors.not_ready() from None


def attributes(
    method: str, named: RequestInfo, verb: str = "", path: str = "", query: Mapping[str, str] | None = None
) -> Attributes:
    found = attributes_of(method, named, path, query)
    return found._replace(verb=verb) if isinstance(named, ResourceInfo) and verb in ("watch", "list") else found


async def watch(server: Any, kind: Kind, asked: Any, how: Any, write: Callable[[bytes], None]) -> None:
    await serve_watch(server, kind, asked, how, "", write)


@dataclass(eq=False)
class Turnstile:
    """Flow control and the audit log of one server. With `log` None nothing is written."""

    host: Host
    fairness: FlowController
    log: AuditLog | None

    def begin(self, method: str, uri: str, headers: Mapping[str, str], source: str) -> Passage:
        return Passage(self, method, uri, (headers.get("user-agent", ""), source))


class Passage:
    """The seat and the audit record of one request. `leave` is called once, whatever becomes of the request."""

    def __init__(self, turnstile: Turnstile, method: str, uri: str, client: tuple[str, str]) -> None:
        self._fairness, self._audit = turnstile.fairness, AuditContext(turnstile.log)
        self._method, self._uri, self._client = method.lower(), uri, client
        self._ticket: Ticket | None = None
        self._own: UserInfo | None = None
        self.id = self._audit.id

    @property
    def record(self) -> AuditRecord | None:
        return self._audit._record if self._audit._rule is not None else None

    def authenticated(self, who: UserInfo) -> None:
        self._own = who

    def named(self, who: UserInfo, asked: Attributes, version: str = "") -> None:
        own, (agent, source) = self._own or who, self._client
        place = (asked.group, version, asked.resource, asked.subresource, asked.namespace, asked.name)
        impersonated = None if who is own else who
        self._audit.begin(lambda: AuditRecord(self._uri, asked.verb, own, *place, impersonated, source, agent))

    def allowed(self) -> None:
        self._audit.annotations[DECISION_ANNOTATION] = "allow"

    def sent(self, body: Any) -> None:
        self._audit.set_request_object(body)

    def answered(self, obj: Any) -> None:
        self._audit.set_response_object(obj)

    def refused(self, who: UserInfo, status: Mapping[str, Any]) -> None:
        if self._own is None:
            self.named(who, Attributes(self._method, path=self._uri.partition("?")[0]))
        if self.record is not None:
            self.record.status = {name: status[name] for name in ("status", "message", "reason") if name in status}
            if status.get("reason") == "Forbidden":
                self.record.annotations.setdefault(DECISION_ANNOTATION, "forbid")

    def complete(self, code: int) -> None:
        self._audit.complete(code)

    def flowing(
        self, run: Callable[..., Awaitable[None]], who: UserInfo, *, watch: bool
    ) -> Callable[..., Awaitable[None]]:
        counts = watch and self._fairness.acquire_watch(who)

        async def counted(*args: Any) -> None:
            try:
                await self._audit.track_stream(run)(*args)
            finally:
                if counts:
                    self._fairness.release_watch(who)

        return counted

    async def sit(self, who: UserInfo, width: int) -> None:
        turn = asyncio.Event()
        self._ticket = self._fairness.acquire(who, width, turn.set)
        if self._ticket is not None and not self._ticket.running:
            try:
                async with asyncio.timeout(MAX_QUEUE_WAIT):
                    await turn.wait()
            except TimeoutError:
                raise too_many_requests() from None

    def leave(self) -> None:
        if self._ticket is not None:
            ticket, self._ticket = self._ticket, None
            self._fairness.release(ticket)
