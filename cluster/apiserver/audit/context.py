"""One request in the audit log, from its receipt to its answer: the only code that writes audit records."""

from collections.abc import Awaitable, Callable
from typing import Any

from cluster.apiserver.audit import policy
from cluster.apiserver.audit.log import AuditLog
from cluster.apiserver.audit.policy import AuditRecord, AuditRule
from cluster.apiserver.auth.attributes import UserInfo
from cluster.apiserver.rest import status as rest_status
from cluster.base.errors import StatusError


class AuditContext:
    """Nothing is kept where there is no log, or where its policy leaves the request out."""

    __slots__ = ("_log", "_received", "_record", "_rule", "annotations", "id")

    def __init__(self, log: AuditLog | None) -> None:
        self.id, self._received = ("", 0.0) if log is None else (log.id(), log.now())
        self.annotations: dict[str, str] = {}
        """What authorization and admission say about the request."""
        self._log = log
        self._record: AuditRecord | None = None
        self._rule: AuditRule | None = None

    def begin(self, describe: Callable[[], AuditRecord]) -> None:
        """`describe()`: what is requested, and by which user. Only the first call counts."""
        if self._log is None or self._record is not None:
            return
        record = self._record = describe()
        record.id, record.received, record.annotations = self.id, self._received, self.annotations
        self._rule = self._log.begin(record)

    def set_impersonated_user(self, user: UserInfo) -> None:
        if self._record is not None:
            self._record.impersonated = user

    def set_request_object(self, obj: Any) -> None:
        """The object that came with the request, which has the name of an object to be created."""
        if self._record is None or self._rule is None:
            return
        meta = obj.get("metadata") if type(obj) is dict else None
        if not self._record.name and self._record.verb == "create" and type(meta) is dict:
            self._record.name = str(meta.get("name") or "")
        if self._rule.level in policy.LEVELS_WITH_REQUEST:
            self._record.request_object = obj

    def set_response_object(self, obj: Any) -> None:
        if self._record is not None and self.logs_response():
            self._record.response_object = obj

    def logs_response(self) -> bool:
        return self._rule is not None and self._rule.level == "RequestResponse"

    def fail(self, error: StatusError) -> None:
        """The request is over, and this is its answer."""
        if self._record is not None:
            status = rest_status.failure_status(error)
            self._record.status = {name: status[name] for name in ("status", "message", "reason")}
            self._write(policy.COMPLETE, status["code"])

    def complete(self, code: int) -> None:
        """The request is over. `code`: HTTP's."""
        self._write(policy.COMPLETE, code)

    def track_stream[**P](self, run: Callable[P, Awaitable[None]], code: int = 200) -> Callable[P, Awaitable[None]]:
        """`run`, whose beginning and end are recorded."""

        async def recorded(*args: P.args, **kwargs: P.kwargs) -> None:
            self._write(policy.STARTED, code)
            try:
                await run(*args, **kwargs)
            finally:
                self._write(policy.COMPLETE, code)

        return recorded

    def _write(self, stage: str, code: int) -> None:
        if self._log is not None and self._record is not None and self._rule is not None:
            self._record.code = code
            self._log.stage(self._record, self._rule, stage)
