"""The steps that every request passes on its way to a handler, whether it came over the bus or over HTTPS.

The transports are adapters: they read a message into an `ApiRequest` and write the answer (`bus.py`,
`rest/handlers.py`).
"""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial

from cluster.apiserver import errors
from cluster.apiserver.audit.context import AuditContext
from cluster.apiserver.audit.log import AuditLog
from cluster.apiserver.audit.policy import AuditRecord
from cluster.apiserver.auth.attributes import ANONYMOUS, MASTERS, Attributes, Authorizer, UserInfo
from cluster.apiserver.auth.authorization import (
    AUTHORIZERS,
    authorize,
    impersonated_user,
    requests_impersonation,
)
from cluster.apiserver.call import Call
from cluster.apiserver.deadlines import Deadlines
from cluster.apiserver.fault_injection import STREAMS, inject_fault, with_effect
from cluster.apiserver.flowcontrol import FlowController, Ticket, too_many_requests
from cluster.base.errors import StatusError
from cluster.world.host import NO_API_FAULT, Host

MAX_QUEUE_WAIT = 15.0
"""Seconds that a request waits for a seat (Kubernetes: a quarter of its time)."""
MAX_ROLES_WAIT = 30.0
"""Seconds that a request waits for the default roles, without which it would be forbidden."""
MAX_WRITE_TIME = 34.0
"""Seconds after which Kubernetes gives up a request that changes one object."""
_LONGER_VERBS = frozenset(
    {"get", "get-scale", "list", "table", "delete-collection", "deletecollection", "purge", "proxy", *STREAMS}
)
DECISION_ANNOTATION = "authorization.k8s.io/decision"


class ApiRequest[Answer](ABC):
    """One request as its transport reads it. The pipeline calls the methods in the order in which they stand here."""

    user: UserInfo = ANONYMOUS
    audit: AuditContext
    priority_level: str = ""
    """The level whose seats it takes instead of those of its user's level, as if a FlowSchema had chosen it."""

    @abstractmethod
    async def authenticate(self) -> None:
        """Set `user`. Unauthorized."""

    @abstractmethod
    def describe(self) -> AuditRecord:
        """The request in the audit log; also one that could not be authenticated."""

    @abstractmethod
    def seats(self) -> int:
        """How many seats it takes; 0 for a request that never waits, such as a health check."""

    @abstractmethod
    def decode(self) -> Call | None:
        """What the verb needs; None for a request that concerns no objects (health, discovery, reviews): it is answered
        at once. BadRequest and others for a request that cannot be read."""

    @property
    @abstractmethod
    def kind(self) -> str:
        """The kind of the objects: "Pod"."""

    @abstractmethod
    async def handle(self, call: Call | None) -> Answer: ...

    @abstractmethod
    def status_of(self, answer: Answer) -> int:
        """HTTP's code; 0 for a stream, which is not over yet."""


class ExternalRequest[Answer](ApiRequest[Answer]):
    """A request from outside of the cluster's own components: it needs permission."""

    headers: Mapping[str, str]

    @abstractmethod
    def attributes(self) -> Attributes:
        """What it does, as authorizers see it."""

    async def parse_body(self) -> None:
        """The part of `decode` that may take long."""


class RequestPipeline:
    """`authorizers`: those of an HTTPS API without RBAC, unless `auth` has others."""

    def __init__(self, host: Host, audit_log: AuditLog | None) -> None:
        self.flow_control = FlowController()
        self.authorizers: Sequence[Authorizer] = AUTHORIZERS
        self.refresh_roles: Callable[[], Awaitable[None]] | None = None
        """Until roles and bindings are as new as the store's; None without RBAC."""
        self.ready = asyncio.Event()
        """The cache is filled and the first objects exist: requests for objects wait for it."""
        self.roles_ready = asyncio.Event()
        """The default roles exist too: before, no request is refused for want of one."""
        self._host = host
        self._audit_log = audit_log
        self._deadlines = Deadlines()

    async def serve[Answer](self, request: ApiRequest[Answer]) -> Answer:
        """The answer, or a StatusError."""
        audit = request.audit = AuditContext(self._audit_log)
        seat: Ticket | None = None
        try:
            await request.authenticate()
            audit.begin(request.describe)
            if isinstance(request, ExternalRequest):  # the bus is the cluster's own: its hosts may do everything
                if requests_impersonation(request.headers):
                    await self._impersonate(request)
                if MASTERS in request.user.groups:  # they never wait, and may do everything
                    request.attributes()  # which refuses a query that cannot be read
                else:
                    seat = await self._acquire_seat(request.user, request.seats())
                    if not self._is_allowed(request):
                        await self._authorize_again(request)
                audit.annotations[DECISION_ANNOTATION] = "allow"
                await request.parse_body()
            elif width := request.seats():
                seat = await self._acquire_seat(request.user, width, request.priority_level)
            answer = await self._execute(request, request.decode())
        except StatusError as error:
            audit.begin(request.describe)
            audit.fail(error)
            raise
        finally:
            if seat is not None:
                self.flow_control.release(seat)
        if code := request.status_of(answer):
            audit.complete(code)
        return answer

    async def _impersonate[Answer](self, request: ExternalRequest[Answer]) -> None:
        requester = request.user
        request.user = await self._retry_forbidden(
            lambda: impersonated_user(requester, request.headers, self.authorizers)
        )
        request.audit.set_impersonated_user(request.user)

    async def _acquire_seat(self, user: UserInfo, width: int, level: str = "") -> Ticket | None:
        """Wait until flow control lets the request run. TooManyRequests when it does not, or not in time."""
        if not width:
            return None
        turn = asyncio.Event()
        ticket = self.flow_control.acquire(user, width, turn.set, level)
        if ticket is None or ticket.running:
            return ticket
        try:
            async with asyncio.timeout(MAX_QUEUE_WAIT):
                await turn.wait()
        except TimeoutError:
            self.flow_control.release(ticket)
            raise too_many_requests() from None
        except asyncio.CancelledError:  # the client has left
            self.flow_control.release(ticket)
            raise
        return ticket

    def _is_allowed[Answer](self, request: ExternalRequest[Answer]) -> bool:
        user, attributes = request.user, request.attributes()
        for authorizer in self.authorizers:
            if authorizer.allows(user, attributes):
                return True
        return False

    async def _authorize_again[Answer](self, request: ExternalRequest[Answer]) -> None:
        """Raises Forbidden, but not before the roles are there that may allow the request."""
        user, attributes, annotations = request.user, request.attributes(), request.audit.annotations
        if not self.roles_ready.is_set():
            try:
                async with asyncio.timeout(MAX_ROLES_WAIT):
                    await self.roles_ready.wait()
            except TimeoutError:
                raise errors.not_ready() from None
        try:
            await self._retry_forbidden(lambda: authorize(user, attributes, self.authorizers))
        except StatusError:
            annotations[DECISION_ANNOTATION] = "forbid"
            raise

    async def _retry_forbidden[T](self, decide: Callable[[], T]) -> T:
        """A refusal counts only if it stands on roles as new as the store's: a right that was granted a moment ago
        through another apiserver is valid here too. (In Kubernetes it takes until the watch has delivered it.)"""
        try:
            return decide()
        except StatusError as error:
            if self.refresh_roles is None or error.reason != "Forbidden":
                raise
        await self.refresh_roles()
        return decide()

    async def _execute[Answer](self, request: ApiRequest[Answer], call: Call | None) -> Answer:
        """Run the handler within the request's time, once the store has been read, unless an injected fault prevents
        it."""
        if call is None:
            return await request.handle(None)
        if call.verb == "watch":  # it waits for its revision by itself, and lasts as long as its client wants
            return await inject_fault(self._host, call, request.kind, partial(request.handle, call))
        if call.verb not in _LONGER_VERBS:
            call.deadline = min(call.deadline, asyncio.get_running_loop().time() + MAX_WRITE_TIME)
        try:
            async with asyncio.timeout(None) as timeout:
                self._deadlines.add(timeout, call.deadline)
                try:
                    if not self.ready.is_set():
                        await self.ready.wait()
                    effect = self._host.faults.request(call.client, call.verb, request.kind)
                    if effect is NO_API_FAULT:
                        return await request.handle(call)
                    return await with_effect(effect, call, partial(request.handle, call))
                finally:
                    self._deadlines.remove(timeout)
        except TimeoutError:
            if not self.ready.is_set():
                raise errors.not_ready() from None
            raise errors.timed_out(written=call.wrote) from None

    def count_watch[**P](self, user: UserInfo, run: Callable[P, Awaitable[None]]) -> Callable[P, Awaitable[None]]:
        """`run`, which counts as one of the user's watches until it ends. TooManyRequests."""
        if not self.flow_control.acquire_watch(user):
            return run

        async def counted(*args: P.args, **kwargs: P.kwargs) -> None:
            try:
                await run(*args, **kwargs)
            finally:
                self.flow_control.release_watch(user)

        return counted
