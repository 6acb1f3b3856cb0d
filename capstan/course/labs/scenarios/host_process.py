"""Runs one start of a student's host in a process of its own, and reports all that it does to the simulator.

The student's code can change everything here, so `remote_host` checks what arrives.
"""

import asyncio
import pickle
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, suppress
from functools import cache, partial
from importlib import import_module
from operator import itemgetter
from types import ModuleType
from typing import Any, NoReturn, cast

from capstan.course.labs.process import allowed
from capstan.course.labs.process.modules import PREFIX
from capstan.course.labs.scenarios import turns
from cluster.base.errors import OwnCodeError
from cluster.base.memory_folders import MemoryFolder, mounted
from cluster.bus import wire
from cluster.own_hosts import component, loading, watchdog
from cluster.sim.loop import SimHandle, SimLoop
from cluster.world.host import Disk, Envelope, Host, Links, Receiver, Refusal

_PUBLIC_NAMES = {
    "cluster.own_hosts.face": ("Cause", "Host", "Message"),
    "cluster.own_hosts.store": ("StoreEntry",),
    "cluster.base.errors": ("StatusError", "UsageError"),
}
"""What a host can use of the package `capstan`."""
_mounts = ExitStack()


def prepare(files: Mapping[str, str], offered: Sequence[str], modules: Sequence[str]) -> None:
    """Does in the template what each fork would otherwise repeat. It runs none of the student's code."""
    watchdog.do_without_thread()
    _mounts.close()
    _mounts.enter_context(mounted({turns.SOLUTION: MemoryFolder(files, PREFIX, importer(offered))}))
    _public_module()
    for name in modules:
        import_module(name)
    for name, text in files.items():
        with suppress(Exception):  # it is reported if the file is imported
            loading.compiled(PREFIX + name, text.encode())


def importer(offered: Sequence[str]) -> Callable[..., Any]:
    """Returns the `__import__` of a lab's hosts and checks."""
    return partial(_import_library, [*offered, "capstan"])


def _import_library(offered: list[str], name: str, *arguments: Any) -> Any:
    return _public_module() if name == "capstan" else allowed.import_library(offered, name, *arguments)


@cache
def _public_module() -> ModuleType:
    """The whole package would let a solution start clusters, and a grader at Gradescope does not have it."""
    module = ModuleType("capstan")
    for source, names in _PUBLIC_NAMES.items():
        vars(module).update({name: getattr(import_module(source), name) for name in names})
    return module


class HostProcess:
    """The bus, the ports and the clock of the host. `exchange` sends an answer, and returns the next request."""

    def __init__(self, start: bytes, exchange: Callable[[Any], list[Any]]) -> None:
        self._start: turns.Start = pickle.loads(start)
        self._exchange = exchange
        self._loop: SimLoop = SimLoop()  # type: ignore[abstract]
        self._wall = 0.0
        self._last_id: int = self._start.boot << 32
        self._effects: list[tuple[Any, ...]] = []
        self._has_acted = False
        self._announced = 0
        """The simulator holds a callback for so many of those that are ready here."""
        self._taken = 0
        """So many of those have run in this turn, beyond the one that the turn stands for."""
        self._timers: dict[int, SimHandle] = {}
        self._disk_work: dict[int, asyncio.Future[None]] = {}
        self._disk_calls = 0
        self._receiver: Receiver | None = None
        self._on_refusal: Callable[[Refusal], None] | None = None
        self.monotonic: Callable[[], float] = self._loop.time

    def serve(self, turn: list[Any]) -> NoReturn:
        loop, ready = self._loop, self._loop.ready
        asyncio._set_running_loop(loop)
        verbs: list[Callable[..., None]] = [self._begin, self._step, self._fire, self._deliver, self._refused]
        verbs.append(self._finish)
        while True:
            loop.now, self._wall, may_go_on, verb, *arguments = turn
            self._has_acted = False
            verbs[verb](*arguments)
            while may_go_on and ready and not self._has_acted:
                if self._announced:
                    self._announced -= 1
                    self._taken += 1
                _run(ready.popleft())
            if loop.failure is not None:
                raise loop.failure
            turn = self._report(None)

    # ── turns ────────────────────────────────────────────────────────────────────────────────────────────────

    def _begin(self) -> None:
        self._main = self._loop.create_task(self._run_component())
        _run(self._loop.ready.pop())

    async def _run_component(self) -> None:
        name, machine, boot, rng, config = self._start
        disk, links = cast(Disk, _Disk(self)), cast(Links, None)
        names, in_flight = partial(self.ask, turns.NAMES), partial(self.ask, turns.IN_FLIGHT)
        host = Host(
            name, machine, boot, self, rng, self, disk, links, self._note, ports=self, names=names, in_flight=in_flight
        )
        try:
            await component.run(host, config)
        except OwnCodeError as error:
            self._act(turns.FAIL, error.args[0], error.place, error.remedy)
        except Exception as error:
            self._loop.fail(error)

    def _step(self) -> None:
        self._announced -= 1
        _run(self._loop.ready.popleft())

    def _fire(self, number: int) -> None:
        _run(self._timers.pop(number))

    def _deliver(self, fields: list[Any]) -> None:
        assert self._receiver is not None
        self._receiver(Envelope(*fields))

    def _refused(self, fields: list[Any]) -> None:
        assert self._on_refusal is not None
        self._on_refusal(Refusal(*fields))

    def _finish(self, number: int, error: bytes) -> None:
        """The task goes on in this very callback, as it does when the disk is in its own process."""
        waited = self._disk_work[number]
        if waited.cancelled():
            return
        if failure := pickle.loads(error):
            waited.set_exception(failure)
        else:
            waited.set_result(None)
        _run(self._loop.ready.pop())

    # ── effects and questions ────────────────────────────────────────────────────────────────────────────────

    def _announce(self) -> None:
        """Adds the callbacks and timers that are new, so that they keep their order among the other effects."""
        loop = self._loop
        if (new := len(loop.ready) - self._announced) > 0:
            self._announced += new
            self._effects.append((turns.SOON, new))
        if loop.heap:
            for when, number, handle in sorted(loop.heap, key=itemgetter(1)):
                if not handle.is_cancelled:
                    self._timers[number] = handle
                    self._effects.append((turns.TIMER, number, when))
            loop.heap.clear()
        cancelled = [number for number, handle in self._timers.items() if handle.is_cancelled]
        for number in cancelled:
            del self._timers[number]
            self._effects.append((turns.CANCEL, number))

    def _act(self, *effect: Any) -> None:
        self._announce()
        self._has_acted = True
        self._effects.append(effect)

    def _report(self, question: tuple[Any, ...] | None) -> list[Any]:
        self._announce()
        answer = self._taken, self._effects, question
        self._taken, self._effects = 0, []
        return self._exchange(answer)

    def ask(self, *question: Any) -> Any:
        self._has_acted = True
        value, error = pickle.loads(self._report(question)[0])
        if error is not None:
            raise error
        return value

    async def await_disk(self, method: str, *arguments: Any) -> None:
        self._disk_calls += 1
        number = self._disk_calls
        if self.ask(turns.BEGIN, number, method, *arguments):
            return
        waited = self._disk_work[number] = self._loop.create_future()
        try:
            await waited
        except asyncio.CancelledError:
            self._act(turns.ABANDON, number)
            raise
        finally:
            del self._disk_work[number]

    def _note(self, event: str, data: Mapping[str, Any]) -> None:
        self._act(turns.NOTE, event, wire.pack(data))

    # ── what a world gives a host ────────────────────────────────────────────────────────────────────────────

    def now(self) -> float:
        return self._wall

    def send(self, dst: str, kind: str, body: Any, *, corr: int = 0, timeout: float = 0.0) -> int:
        """Numbers the message as the simulator will."""
        self._act(turns.SEND, dst, kind, wire.pack(body), corr, timeout)
        self._last_id += 1
        return self._last_id

    def listen(self, receiver: Receiver) -> None:
        self._receiver = receiver
        for envelope in self.ask(turns.LISTEN):
            receiver(envelope)

    def defer(self, callback: Callable[[], None]) -> None:
        self._loop.call_soon(callback)

    def flush(self) -> None:
        """Every message leaves at the end of its turn, in which no time passes."""

    def refuse(self, dst: str, kind: str) -> int:
        number: int = self.ask(turns.REFUSE, dst, kind)
        self._last_id = number or self._last_id
        return number

    def on_refusal(self, receiver: Callable[[Refusal], None]) -> None:
        self._on_refusal = receiver
        self._act(turns.HEED_REFUSALS)


class _Disk:
    """Has those methods of a world's disk that `capstan.Host` uses."""

    def __init__(self, process: HostProcess) -> None:
        self.read, self.size, self.names, self.append = (
            partial(process.ask, turns.DISK, method) for method in ("read", "size", "names", "append")
        )
        self.sync, self.replace = (partial(process.await_disk, method) for method in ("sync", "replace"))


def _run(handle: SimHandle) -> None:
    if not handle.is_cancelled:
        handle.context.run(handle.callback, *handle.args)
