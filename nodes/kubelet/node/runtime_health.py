"""What a kubelet makes of a container runtime that is down or hangs (pkg/kubelet/runtime.go, and pleg's Healthy).

The containers go on, but none can be started or stopped, and the kubelet learns of no exit. It asks for the runtime's
status every five seconds. When the last answer is 30 s old it gives up: it syncs no pod any more, and its node is not
ready. Its Lease does not depend on any of this.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from cluster.base.units import format_duration
from cluster.config.spec import Timing
from cluster.faults.node_rules import count_hit, node_rules
from cluster.faults.rules import RuntimeFault
from cluster.journal.decisions.values import Decision, Earlier, Struck, Trigger, record
from cluster.world.host import Host
from nodes.kubelet.pod_timers import next_tick

_CHECKS_IN_GRACE = 6
_SUBJECT = "runtime:kubelet"
_EFFECTS = {"down": "lost its container runtime", "hang": "had its container runtime hang"}
_ERRORS = {
    "down": "rpc error: code = Unavailable desc = the container runtime refuses connections",
    "hang": "rpc error: code = DeadlineExceeded desc = context deadline exceeded",
}


def trouble_after(silence: float, timing: Timing) -> str:
    """Returns the message of a node that is not ready after so many seconds without its runtime, or ""."""
    errors = ["container runtime is down"] if silence > timing.runtime_grace else []
    if silence > timing.pleg_threshold:
        threshold = format_duration(timing.pleg_threshold)
        errors.append(f"PLEG is not healthy: pleg was last seen active {silence:.0f}s ago; threshold is {threshold}")
    return f"[{', '.join(errors)}]" if len(errors) > 1 else "".join(errors)


class RuntimeHealth:
    def __init__(self, host: Host, timing: Timing) -> None:
        self.fault: RuntimeFault | None = None
        """It stays until the first check after its end, since the kubelet does not know better."""
        self.on_change: list[Callable[[], None]] = []
        """These are called when the kubelet gives up its runtime, and when it has it back."""
        self._host, self._timing = host, timing
        self._started_at = self._answered_at = host.clock.monotonic()
        self._counted: set[str] = set()
        self._timers: dict[str, asyncio.TimerHandle] = {}
        self._answers, self._is_usable = asyncio.Event(), asyncio.Event()
        self._answers.set()
        self._is_usable.set()

    def follow_rules(self) -> None:
        """The faults in force have changed."""
        rules = node_rules(self._host, RuntimeFault)
        for rule in rules:
            if rule.id not in self._counted:
                self._counted.add(rule.id)
                count_hit(self._host, rule, _EFFECTS[rule.way])
        if rules:
            self._fail(min(rules, key=lambda rule: rule.way != "down"))  # a process that has ended cannot hang
        elif self.fault is not None and "recovery" not in self._timers:
            self._answers.set()
            self._call_at("recovery", self._next_check(), self._recover)

    def _fail(self, rule: RuntimeFault) -> None:
        if recovery := self._timers.pop("recovery", None):
            recovery.cancel()
        (self._answers.clear if rule.way == "hang" else self._answers.set)()
        was_usable, self.fault = self.fault is None, rule
        if was_usable:
            self._is_usable.clear()
            self._answered_at = self._next_check() - self._period()
            self._call_at("grace", self._answered_at + self._timing.runtime_grace, self._give_up)

    def _give_up(self) -> None:
        del self._timers["grace"]
        self._host.mark("runtime-given-up")
        self._notify()

    def _recover(self) -> None:
        while self._timers:
            self._timers.popitem()[1].cancel()
        self.fault = None
        self._is_usable.set()
        self._notify()

    def _notify(self) -> None:
        for callback in self.on_change:
            callback()

    def _period(self) -> float:
        return self._timing.runtime_grace / _CHECKS_IN_GRACE

    def _next_check(self) -> float:
        return next_tick(self._started_at, self._period(), self._host.clock.monotonic())

    def _call_at(self, name: str, time: float, callback: Callable[[], None]) -> None:
        self._timers[name] = asyncio.get_running_loop().call_later(time - self._host.clock.monotonic(), callback)

    # ── what the other parts ask ─────────────────────────────────────────────────────────────────────────────

    @property
    def is_given_up(self) -> bool:
        return self.fault is not None and "grace" not in self._timers

    @property
    def error(self) -> str:
        """The error of a request to the runtime, or "" while it works."""
        return _ERRORS[self.fault.way] if self.fault else ""

    @property
    def causes(self) -> tuple[Trigger, ...]:
        return (Struck(self.fault.id),) if self.fault else ()

    def trouble(self) -> str:
        return trouble_after(self._host.clock.monotonic() - self._answered_at, self._timing) if self.fault else ""

    async def wait_usable(self, on_refusal: Callable[[str], None] | None = None) -> None:
        """Returns when the runtime can be used. If it is down, `on_refusal` first gets the error."""
        if on_refusal is not None and self.fault is not None and self.fault.way == "down":
            on_refusal(self.error)
        await self._is_usable.wait()

    async def wait_at_start(self) -> None:
        """Kubernetes' kubelet exits at its start until it has a runtime, so it does not even renew its Lease."""
        if self.fault is None:
            return
        record(self._host, Decision(_SUBJECT, "kubelet-awaits-runtime", {}, self.causes, waits=True))
        await self.wait_usable()
        record(
            self._host,
            Decision(_SUBJECT, "kubelet-has-runtime", {}, (Earlier("", _SUBJECT, "kubelet-awaits-runtime"),)),
        )

    async def ask_version(self) -> None:
        """Takes as long as the request for the runtime's version, with which each report of the node begins."""
        if not self._answers.is_set():
            with suppress(TimeoutError):
                async with asyncio.timeout(self._timing.runtime_request_timeout):
                    await self._answers.wait()
