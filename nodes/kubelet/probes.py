"""Probes: when the next one is due, and what a series of results means.

Kubernetes: "Configure Liveness, Readiness and Startup Probes". Until the startup probe has succeeded once, the other
two do not run. `failureThreshold` failures in a row turn an outcome to failure, `successThreshold` successes to
success.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, Literal

Purpose = Literal["startup", "readiness", "liveness"]
PURPOSES: tuple[Purpose, ...] = ("startup", "readiness", "liveness")
FIELDS: Mapping[Purpose, str] = {
    "startup": "startupProbe",
    "readiness": "readinessProbe",
    "liveness": "livenessProbe",
}


@dataclass(frozen=True, slots=True)
class ProbeSpec:
    """`action`: the manifest's httpGet, tcpSocket, grpc or exec, with this name as the only key. Times in seconds."""

    purpose: Purpose
    action: Mapping[str, Any]
    initial_delay: float = 0.0
    period: float = 10.0
    timeout: float = 1.0
    success_threshold: int = 1
    failure_threshold: int = 3


def parse_probes(container: Mapping[str, Any]) -> dict[Purpose, ProbeSpec]:
    """The probes of a container's manifest. Probes without a known action are left out (the apiserver validates)."""
    found: dict[Purpose, ProbeSpec] = {}
    for purpose in PURPOSES:
        probe = container.get(FIELDS[purpose])
        if not probe:
            continue
        action = {name: probe[name] for name in ("exec", "httpGet", "tcpSocket", "grpc") if probe.get(name) is not None}
        if not action:
            continue
        found[purpose] = ProbeSpec(
            purpose,
            action,
            initial_delay=float(probe.get("initialDelaySeconds") or 0),
            period=max(float(probe.get("periodSeconds") or 10), 0.001),
            timeout=max(float(probe.get("timeoutSeconds") or 1), 0.001),
            success_threshold=int(probe.get("successThreshold") or 1) if purpose == "readiness" else 1,
            failure_threshold=int(probe.get("failureThreshold") or 3),
        )
    return found


@dataclass(frozen=True, slots=True)
class ProbeState:
    """One probe of a running container. `outcome`: None until a threshold is reached for the first time; `due`: when to
    make the next probe, in the caller's seconds."""

    spec: ProbeSpec
    due: float
    outcome: bool | None = None
    run: int = 0
    """Equal results in a row: successes are positive, failures negative."""
    failure: str | None = None
    """How the probe fails, until it counts as passed again."""
    last_failure: str | None = None

    def observe(self, ok: bool, now: float, message: str = "") -> ProbeState:
        """Returns the state after the result of a probe that began at `now`.

        The next probe is due at the first tick after that beginning, as with Kubernetes' ticker. So a probe that
        outlasts its period is followed by the next at once, and further missed ticks are dropped."""
        run = max(self.run, 0) + 1 if ok else min(self.run, 0) - 1
        outcome = self.outcome
        if ok and run >= self.spec.success_threshold:
            outcome = True
        elif not ok and -run >= self.spec.failure_threshold:
            outcome = False
        missed_ticks = max((now - self.due) // self.spec.period, 0)
        due = self.due + (missed_ticks + 1) * self.spec.period
        if ok:
            failure = None if outcome else self.failure
            return replace(self, due=due, outcome=outcome, run=run, failure=failure, last_failure=None)
        # Each new `failure` is recorded. A message with a time or a client's port in it is new with every probe, so
        # one replaces the first only when it has come twice in a row.
        failure = message if self.failure is None or message == self.last_failure else self.failure
        return replace(self, due=due, outcome=outcome, run=run, failure=failure, last_failure=message)


def begin(spec: ProbeSpec, started_at: float, now: float) -> ProbeState:
    """The state of a container that has run since `started_at`: the first probe is due after its delay."""
    return ProbeState(spec, max(started_at + spec.initial_delay, now))


@dataclass(frozen=True, slots=True)
class Health:
    """The result of all probes of a container. `started`: the startup probe has passed, or there is none. `ready`: it
    may get traffic. `alive`: if False it must be killed; `why`: the probe that failed."""

    started: bool
    ready: bool
    alive: bool = True
    why: str = ""


def health(specs: Mapping[Purpose, ProbeSpec], outcomes: Mapping[Purpose, bool | None]) -> Health:
    """Kubernetes: readiness counts as failed until it passes; liveness as passed until it fails; startup holds back
    both."""
    if "startup" in specs:
        outcome = outcomes.get("startup")
        if outcome is None:
            return Health(False, False)
        if outcome is False:
            return Health(False, False, False, "startup")
    ready = "readiness" not in specs or outcomes.get("readiness") is True
    if "liveness" in specs and outcomes.get("liveness") is False:
        return Health(True, ready, False, "liveness")
    return Health(True, ready)


def runnable(specs: Mapping[Purpose, ProbeSpec], outcomes: Mapping[Purpose, bool | None]) -> tuple[Purpose, ...]:
    """The probes to make now."""
    if "startup" in specs and outcomes.get("startup") is not True:
        return ("startup",) if outcomes.get("startup") is None else ()
    return tuple(purpose for purpose in ("readiness", "liveness") if purpose in specs)


def with_address(action: Mapping[str, Any], container: Mapping[str, Any], ip: str) -> dict[str, Any]:
    """The action with `host` filled in and the number of a named port. ValueError if there is no port of that name."""
    ((name, detail),) = action.items()
    if name == "exec":
        return {name: dict(detail)}
    port = detail.get("port")
    if isinstance(port, str):
        if port.isdigit():
            port = int(port)
        else:
            named = [p["containerPort"] for p in container.get("ports") or () if p.get("name") == port]
            if not named:
                raise ValueError(f"container has no port named {port!r}")
            port = named[0]
    return {name: {**detail, "port": port, "host": detail.get("host") or ip}}
