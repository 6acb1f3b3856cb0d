"""What a kubelet knows about the containers of one pod, and how each event changes it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from cluster.api import meta, views
from nodes.kubelet.probes import Health
from nodes.runtime.interface import LOST_EXIT_CODE, LOST_REASON, Container, ContainerKey

Object = dict[str, Any]

NEVER = float("inf")
EVICTED, TERMINATION_BY_KUBELET = "Evicted", "TerminationByKubelet"
TERMINATED, NODE_SHUTDOWN = "Terminated", "NodeShutdown"
"""The reasons of a pod that a shutdown has ended, and of one that came during the shutdown."""
RESTARTING_CONDITION, RESTARTING_REASON = "AllContainersRestarting", "RestartingAllContainers"


@dataclass(frozen=True, slots=True)
class Instant:
    """`mono`: seconds that never jump, for waiting. `wall`: the host's clock, for timestamps."""

    mono: float
    wall: float


@dataclass(frozen=True, slots=True)
class Termination:
    """How an incarnation ended. `at`: when the kubelet learned of it (monotonic); the other times are wall time."""

    attempt: int
    exit_code: int
    at: float
    started_at: float = 0.0
    finished_at: float = 0.0
    signal: int = 0
    reason: str = ""
    message: str = ""
    is_node_oom: bool = False

    @property
    def ran(self) -> float:
        """Seconds; 0 if unknown."""
        return max(self.finished_at - self.started_at, 0.0)


@dataclass(frozen=True, slots=True)
class StartFailure:
    """Why a container could not be started. `at`: monotonic; `count`: failures in a row."""

    reason: str
    message: str
    at: float
    count: int = 1
    uncached: str = ""
    """Names what the start needs from the API, if it has failed because the kubelet has no copy of that."""


Phase = Literal["waiting", "starting", "running", "exited"]


@dataclass(frozen=True, slots=True)
class ContainerFacts:
    """One container of a pod. `attempt`: its newest incarnation, from 0; -1: none yet.

    `ended`: how that one ended, if it did; `last`: how the one before it ended. `streak`: restarts in a row, for the
    back-off. `stop_by`: when a container that is being stopped gets SIGKILL (monotonic). `in_hook`: its postStart hook
    runs. `was_stopped`: it has ended because the kubelet has stopped it."""

    attempt: int = -1
    phase: Phase = "waiting"
    started_at: float = 0.0
    image_id: str = ""
    health: Health = Health(False, False)
    ended: Termination | None = None
    last: Termination | None = None
    start_failure: StartFailure | None = None
    streak: int = 0
    stop_by: float = NEVER
    in_hook: bool = False
    was_stopped: bool = False
    stop_grace: float = 0.0
    """The seconds that a container which is being stopped has got to exit."""
    probe_failures: Mapping[str, str] = field(default_factory=dict)
    """How each probe fails that does so, by its purpose."""

    # Each of the following methods is for one event.

    def with_start_ordered(self, streak: int) -> ContainerFacts:
        """The next incarnation is being started."""
        return ContainerFacts(
            self.attempt + 1,
            "starting",
            image_id=self.image_id,
            last=self.ended or self.last,
            start_failure=self.start_failure,
            streak=streak,
        )

    def with_start_failure(self, reason: str, message: str, at: float, uncached: str = "") -> ContainerFacts:
        """The start failed: back to the state before it."""
        count = self.start_failure.count + 1 if self.start_failure else 1
        return ContainerFacts(
            self.attempt - 1,
            "exited" if self.attempt > 0 else "waiting",
            image_id=self.image_id,
            ended=self.last,
            start_failure=StartFailure(reason, message, at, count, uncached),
            streak=max(self.streak - 1, 0),
        )

    def with_running(self, container: Container, health: Health) -> ContainerFacts:
        return replace(
            self,
            phase="running",
            started_at=container.started_at,
            image_id=container.image_id,
            health=health,
            start_failure=None,
        )

    def with_exit(self, container: Container, at: float) -> ContainerFacts:
        ended = replace(self, phase="exited", ended=termination_of(container, at), health=Health(False, False))
        return replace(ended, stop_by=NEVER, was_stopped=self.stop_by != NEVER)


@dataclass(frozen=True, slots=True)
class PodFailure:
    """Why a pod fails whatever its containers do: OutOfcpu, Evicted, DeadlineExceeded."""

    reason: str
    message: str
    grace: float = 0.0
    """The most seconds that an evicted pod gets to stop."""
    is_disruption: bool = False
    """Whether the node's pressure or shutdown is the cause, and not a limit of the pod's own."""


@dataclass(frozen=True, slots=True)
class PodFacts:
    """`containers`: by name, init and ephemeral containers too. `started_at`: when the kubelet first saw the pod (wall;
    status.startTime); `began`: the same, monotonic. `rejected`: it must not start. `removed`: the apiserver has it no
    more. `ending_since`: when it had to end (monotonic): its grace counts from then. `mounted`: its volumes are
    ready. `evicted`: the kubelet ends it."""

    containers: Mapping[str, ContainerFacts] = field(default_factory=dict)
    ip: str = ""
    started_at: float = 0.0
    began: float = 0.0
    rejected: PodFailure | None = None
    removed: bool = False
    ending_since: float = NEVER
    mounted: bool = True
    evicted: PodFailure | None = None
    resized: Mapping[str, int] = field(default_factory=dict)
    """By container: the incarnation that has to make way for one with new resources."""
    restarting_all: bool = False
    """A rule RestartAllContainers has matched, and the containers are being killed."""
    superseded: Mapping[str, int] = field(default_factory=dict)
    """By container: its last incarnation before all were restarted. How that one ended does not count."""
    before_boot: Mapping[str, int] = field(default_factory=dict)
    """The last attempt of each container that was started before the machine last went off. The pod's sandbox was lost
    then, so its init containers have to run again."""
    outdated: Mapping[str, int] = field(default_factory=dict)
    """The incarnation of each container that has to make way because the fault `idle` has begun or ended."""
    found_empty_at: float = -NEVER
    """When relists will have shown that a deleted pod has no containers (monotonic). It ends only then."""

    def of(self, name: str) -> ContainerFacts:
        return self.containers.get(name, _NOTHING)

    def put(self, name: str, facts: ContainerFacts) -> PodFacts:
        return replace(self, containers={**self.containers, name: facts})


_NOTHING = ContainerFacts()


def termination_of(container: Container, at: float) -> Termination:
    reason = container.reason or ("Completed" if container.exit_code == 0 else "Error")
    return Termination(
        container.key.attempt,
        container.exit_code,
        at,
        container.started_at,
        container.finished_at,
        container.signal,
        reason,
        container.message,
        bool(container.node_oom),
    )


def container_names(pod: Mapping[str, Any]) -> list[str]:
    """Init containers, containers, then ephemeral containers, in the manifest's order."""
    spec = pod.get("spec") or {}
    return [c["name"] for part in ("initContainers", "containers", "ephemeralContainers") for c in spec.get(part) or ()]


def recover_facts(pod: Mapping[str, Any], found: Sequence[Container], now: Instant, uptime: float = 0.0) -> PodFacts:
    """What a kubelet knows after a restart: from the runtime's containers, and for others from the status that it wrote
    before.

    A container that ran by its status and that the runtime does not know was lost with its machine's power: it has
    ended with exit code 255 and the reason Unknown, and its pod has lost its address. That end is dated when the
    machine came back, which was `uptime` seconds ago. As in Kubernetes, every back-off begins anew."""
    back_at = now.wall - uptime
    status = pod.get("status") or {}
    written = {
        entry["name"]: entry
        for part in ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")
        for entry in status.get(part) or ()
    }
    containers: dict[str, ContainerFacts] = {}
    before_boot: dict[str, int] = {}
    for name in container_names(pod):
        mine = sorted((c for c in found if c.key.name == name), key=lambda c: c.key.attempt)
        entry = written.get(name) or {}
        has_run = (entry.get("state") or {}).keys() & {"running", "terminated"}
        if has_run and mine and (mine[-1].reason, mine[-1].key.attempt) == (LOST_REASON, entry.get("restartCount", 0)):
            mine.pop()  # the runtime knows only that it was started, and the status knows more
        # After a power-off the runtime may know how an earlier incarnation ended, and nothing of the one that ran.
        current = bool(mine) and (mine[-1].state == "running" or mine[-1].key.attempt >= entry.get("restartCount", 0))
        facts = _from_runtime(mine, entry, now, back_at) if current else _from_status(entry, now, back_at)
        if facts is not None:
            containers[name] = facts
            if not current or mine[-1].before_boot:
                before_boot[name] = facts.attempt
    ip = next((c.ip for c in found if c.ip and not c.before_boot), "")
    if not ip and (not before_boot or views.pod_terminal(pod)):
        ip = views.pod_ip(pod)
    started = meta.parse_time(status["startTime"]) if status.get("startTime") else now.wall
    restarting = (meta.condition(pod, RESTARTING_CONDITION) or {}).get("status") == "True"
    superseded = {
        name: entry.get("restartCount", 0)
        for name, entry in written.items()
        if ((entry.get("state") or {}).get("waiting") or {}).get("reason") == RESTARTING_REASON
    }
    began = now.mono - max(now.wall - started, 0.0)
    return PodFacts(
        containers, ip, started, began, restarting_all=restarting, superseded=superseded, before_boot=before_boot
    )


def _from_runtime(mine: Sequence[Container], entry: Mapping[str, Any], now: Instant, back_at: float) -> ContainerFacts:
    newest, last = mine[-1], None
    if newest.reason == LOST_REASON:
        newest = replace(newest, finished_at=back_at)
    if entry.get("restartCount") == newest.key.attempt and "running" in (entry.get("state") or {}):
        # Only the status knows the end of an incarnation that was lost at an earlier reboot.
        last = _ended(newest.key.attempt - 1, (entry.get("lastState") or {}).get("terminated"), now)
    if last is None and len(mine) > 1 and mine[-2].state == "exited":
        last = termination_of(mine[-2], now.mono)
    facts = ContainerFacts(newest.key.attempt, "running", newest.started_at, newest.image_id, last=last)
    if newest.state == "exited":
        return facts.with_exit(newest, now.mono - max(now.wall - newest.finished_at, 0.0))
    return facts


def _from_status(entry: Mapping[str, Any], now: Instant, back_at: float) -> ContainerFacts | None:
    state = entry.get("state") or {}
    attempt = int(entry.get("restartCount") or 0)
    last = _ended(attempt - 1, (entry.get("lastState") or {}).get("terminated"), now)
    if state.get("terminated"):
        ended = _ended(attempt, state["terminated"], now)
    elif state.get("running"):
        started = state["running"].get("startedAt")
        started_at = meta.parse_time(started) if started else now.wall
        ended = Termination(attempt, LOST_EXIT_CODE, now.mono, started_at, max(back_at, started_at), reason=LOST_REASON)
    else:  # it waited for its first or its next incarnation
        ended = _ended(attempt, (entry.get("lastState") or {}).get("terminated"), now)
        last = None
    if ended is None:
        return None
    return ContainerFacts(attempt, "exited", image_id=entry.get("imageID") or "", ended=ended, last=last)


def _ended(attempt: int, terminated: Mapping[str, Any] | None, now: Instant) -> Termination | None:
    if not terminated:
        return None
    started = meta.parse_time(terminated["startedAt"]) if terminated.get("startedAt") else now.wall
    finished = meta.parse_time(terminated["finishedAt"]) if terminated.get("finishedAt") else now.wall
    return Termination(
        attempt,
        int(terminated.get("exitCode") or 0),
        now.mono - max(now.wall - finished, 0.0),
        started,
        finished,
        int(terminated.get("signal") or 0),
        terminated.get("reason") or "",
        terminated.get("message") or "",
    )


def key_of(pod: Mapping[str, Any], name: str, attempt: int) -> ContainerKey:
    return ContainerKey(meta.uid_of(pod), name, attempt)
