"""The kubelet's requests on the bus: logs, exec, sessions, stats.

    kubelet.logs   stream  {namespace, pod, container="", previous=False, tail=None, follow=False, timestamps=False,
                            since=None (seconds since 1970), within=None (seconds until now)} -> items: bytes
    kubelet.exec   call    {namespace, pod, container="", argv: [str], timeout=10.0} -> {stdout, stderr, code}
    kubelet.session        stream  {namespace, pod, container="", argv, stdin=False, tty=False, session: str}
                                   -> items [1 or 2 for stdout or stderr, bytes], at the end [3, exit code];
                                   without argv: attached to the container itself
    kubelet.session.input  call    {session, number, data=b"", end=False, size=None or [width, height]} -> {}
    kubelet.stats  call    {} -> {"node": str, "pods": [{namespace, name, uid, phase, ip, requests}]}

A session's input is numbered from 1 and each waits for its answer, because the bus may repeat and reorder messages.

Errors: NotFound (no such pod, container or log here), BadRequest (the container does not run, or no argv),
Timeout (an exec that did not end; it was killed), ServiceUnavailable (the runtime cannot be reached).
"""

from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc, Sender
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.pods import PodManager
from nodes.runtime.interface import ContainerKey, LogQuery, RuntimeFailure, Session

if TYPE_CHECKING:
    from nodes.kubelet.podworker import PodWorker

CHUNK = 256 * 1024
"""Bytes of one stream item."""
LONGEST_EXEC = 3600.0

_REASONS = {
    "NotFound": "NotFound",
    "NotRunning": "BadRequest",
    "CannotStart": "InternalError",
    "DeadlineExceeded": "Timeout",
}


@dataclass(slots=True)
class _OpenSession:
    """`last_input`: the number of the last input."""

    session: Session
    last_input: int = 0


class KubeletServer:
    def __init__(self, context: KubeletContext, pods: PodManager) -> None:
        self._context = context
        self._pods = pods
        self._sessions: dict[tuple[str, str], _OpenSession] = {}
        """By client and the client's name for it."""

    def register(self, rpc: Rpc) -> None:
        rpc.serve_stream("kubelet.logs", self._logs)
        rpc.serve("kubelet.exec", self._exec)
        rpc.serve_stream("kubelet.session", self._session)
        rpc.serve("kubelet.session.input", self._input)
        rpc.serve("kubelet.stats", self._stats)

    async def _logs(self, request: Request, sender: Sender) -> None:
        try:
            async for chunk in self._log_of(request.body):
                for start in range(0, len(chunk), CHUNK):
                    sender.send(chunk[start : start + CHUNK])
        except RuntimeFailure as failure:
            raise _status(failure) from failure

    def _log_of(self, body: dict[str, Any]) -> AsyncIterator[bytes]:
        if program := self._program(body):
            from nodes.kubelet.static_pods.logs import log_of  # only a master has static pods

            query, previous = self._log_query(body), bool(body.get("previous"))
            return log_of(self._context.host, program, str(body["pod"]), query, previous=previous)
        worker, key = self._container(body)
        if body.get("previous"):
            if key.attempt < 1:
                message = f'previous terminated container "{key.name}" in pod "{meta.name_of(worker.pod)}" not found'
                raise StatusError("BadRequest", message)
            key = ContainerKey(key.pod, key.name, key.attempt - 1)
        return self._context.runtime.logs(key, self._log_query(body))

    def _program(self, body: Any) -> str:
        """Returns the host whose mirror pod a request names, or ""."""
        return self._context.static_pods.get(str(body["pod"]), "") if body["namespace"] == "kube-system" else ""

    def _log_query(self, body: dict[str, Any]) -> LogQuery:
        tail, since, within = body.get("tail"), body.get("since"), body.get("within")
        if since is None and within is not None:
            since = self._context.host.clock.now() - float(within)
        return LogQuery(
            None if tail is None else max(int(tail), 0),
            bool(body.get("follow")),
            timestamps=bool(body.get("timestamps")),
            since=None if since is None else float(since),
        )

    async def _exec(self, request: Request) -> dict[str, Any]:
        body = request.body
        _, key = self._container(body)
        argv = tuple(str(word) for word in body.get("argv") or ())
        if not argv:
            raise StatusError("BadRequest", "you must specify at least one command for the container")
        timeout = min(float(body.get("timeout") or 10.0), LONGEST_EXEC)
        try:
            done = await self._context.runtime.execute(key, argv, timeout)
        except RuntimeFailure as failure:
            raise _status(failure) from failure
        return {"stdout": done.stdout, "stderr": done.stderr, "code": done.exit_code}

    async def _session(self, request: Request, sender: Sender) -> None:
        body = request.body
        _, key = self._container(body)
        argv = tuple(str(word) for word in body.get("argv") or ())
        name = (request.src, str(body.get("session") or ""))
        if not name[1] or name in self._sessions:
            raise StatusError("BadRequest", f"{name[1]!r} cannot be a session's name, or there is one of that name")
        try:
            if argv:
                options = {"stdin": bool(body.get("stdin")), "tty": bool(body.get("tty"))}
                session = await self._context.runtime.session(key, argv, **options)
            else:
                session = await self._context.runtime.attach(key)
        except RuntimeFailure as failure:
            raise _status(failure) from failure
        self._sessions[name] = _OpenSession(session)
        sender.send([0, b""])
        try:
            async for channel, data in session.output():
                sender.send([channel, data])
            sender.send([3, await session.wait()])
        finally:
            del self._sessions[name]
            await session.close()

    async def _input(self, request: Request) -> dict[str, Any]:
        body = request.body
        opened = self._sessions.get((request.src, str(body.get("session") or "")))
        if opened is None:
            raise StatusError("NotFound", "this session has ended")
        number = int(body["number"])
        if number != opened.last_input + 1:
            return {}  # a duplicate
        opened.last_input = number
        if body.get("size"):
            width, height = body["size"]
            opened.session.resize(int(width), int(height))
        if body.get("data"):
            await opened.session.write(bytes(body["data"]))
        if body.get("end"):
            await opened.session.end_input()
        return {}

    async def _stats(self, request: Request) -> dict[str, Any]:
        pods = [
            {
                "namespace": meta.namespace_of(worker.pod),
                "name": meta.name_of(worker.pod),
                "uid": worker.uid,
                "phase": worker.phase,
                "ip": worker.facts.ip,
                "requests": dict(self._context.admitted.get(worker.uid, {})),
            }
            for worker in self._pods.workers()
        ]
        return {"node": self._context.config.node, "pods": pods}

    def _container(self, body: Any) -> tuple[PodWorker, ContainerKey]:
        """The newest incarnation of the container that a request names."""
        namespace, pod = str(body["namespace"]), str(body["pod"])
        worker = self._pods.find(namespace, pod)
        if worker is None and (host := self._program(body)):
            raise StatusError("BadRequest", f"{pod} mirrors {host}, which is no container, so only its log can be read")
        if error := self._context.runtime_health.error:
            raise StatusError("ServiceUnavailable", error)
        if worker is None:
            raise StatusError("NotFound", f'pods "{pod}" not found on {self._context.config.node}')
        container = worker.container(str(body.get("container") or ""))
        if container is None:
            raise StatusError("BadRequest", f"container {body.get('container')} is not valid for pod {pod}")
        name = container["name"]
        facts = worker.facts.of(name)
        attempt = facts.attempt - 1 if facts.phase == "starting" and facts.attempt > 0 else facts.attempt
        if attempt < 0 or (facts.phase == "starting" and facts.attempt == 0):
            raise StatusError(
                "BadRequest", f'container "{name}" in pod "{pod}" is waiting to start: {worker.waiting_reason(name)}'
            )
        return worker, ContainerKey(worker.uid, name, attempt)


def _status(failure: RuntimeFailure) -> StatusError:
    return StatusError(_REASONS.get(failure.reason, "ServiceUnavailable"), failure.message)
