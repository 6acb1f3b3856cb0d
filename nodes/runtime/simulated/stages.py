"""How simulated containers behave, as a table by image: times, exit codes, logs, answers to exec. Like kwok's stages.

A kubelet's configuration can set {"shop:1": {"runs": [{"seconds": 3, "exit_code": 1, "times": 2}, {}]}}: the container
crashes after 3 s, twice, and then runs on. For an image without a row, nodes/container_model reads the
manifest.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from cluster.config.spec import parse
from nodes.images.entry_point import short_name

if TYPE_CHECKING:
    from nodes.container_model.model import Model


@dataclass(frozen=True, slots=True)
class ContainerRun:
    """One incarnation. `seconds`: when it ends by itself (None: never). `ready_after`: when http and tcp probes begin
    to succeed; `healthy_for`: for how long (None: for ever). `stop_seconds`: how long it takes to end after SIGTERM
    (None: it does not end); `stop_code`: its exit code then. `log`: lines that it writes when it starts; `log_every`:
    seconds between further lines (0: none). `times`: how many incarnations in a row are like this. `cpu`: cores that it
    uses; `memory`: bytes."""

    seconds: float | None = None
    exit_code: int = 0
    ready_after: float = 0.0
    healthy_for: float | None = None
    stop_seconds: float | None = 0.0
    stop_code: int = 0
    log: tuple[str, ...] = ()
    log_every: float = 0.0
    oom: bool = False
    times: int = 1
    cpu: float = 0.001
    memory: int = 10_000_000


@dataclass(frozen=True, slots=True)
class ExecAnswer:
    """The result of a command. `seconds`: how long it takes."""

    stdout: str = ""
    stderr: str = ""
    exit_code: int = 0
    seconds: float = 0.0


@dataclass(frozen=True, slots=True)
class ImageBehaviour:
    """One row of the table. `pull`, `start`: seconds. `missing`: the image cannot be pulled. The last of `runs` applies
    to all later incarnations. `execs`: command line to result."""

    pull: float = 0.02
    start: float = 0.02
    missing: bool = False
    size: int = 50_000_000
    runs: tuple[ContainerRun, ...] = (ContainerRun(),)
    execs: dict[str, ExecAnswer] = field(default_factory=dict)

    def run(self, attempt: int) -> ContainerRun:
        """The run of incarnation `attempt`, from 0."""
        for run in self.runs:
            if attempt < run.times:
                return run
            attempt -= run.times
        return self.runs[-1] if self.runs else ContainerRun()


Stages = Mapping[str, ImageBehaviour]

DEFAULTS: Stages = {
    "busybox": ImageBehaviour(size=4_300_000, runs=(ContainerRun(seconds=0.0),)),
    "hello-world": ImageBehaviour(size=13_000, runs=(ContainerRun(seconds=0.0, log=("Hello from Capstan!",)),)),
}
"""Rows for images without a command. The runtime takes their sizes from here."""


def parse_stages(data: Mapping[str, Any], place: str = "stages") -> dict[str, ImageBehaviour]:
    """The table of a Config; UsageError with the field's path."""
    return {image: parse(ImageBehaviour, row, f"{place}.{image}") for image, row in data.items()}


def stated_row(stages: Stages, image: str) -> ImageBehaviour | None:
    """Returns the user's row for the image as it is written, or for its short name."""
    return stages.get(image) or stages.get(short_name(image))


def run_of(model: Model, log: Sequence[str] = ()) -> ContainerRun:
    return ContainerRun(model.seconds, model.exit_code, stop_code=model.stop_code, log=tuple(log))


def find_behaviour(stages: Stages, image: str, argv: Sequence[str]) -> ImageBehaviour:
    """By the image as it is written, its short name, the container's command, or the default."""
    if row := stated_row(stages, image):
        return row
    if argv:
        run = run_of_command(argv)
        return ImageBehaviour() if run is None else ImageBehaviour(runs=(run,))
    return DEFAULTS.get(short_name(image), ImageBehaviour())


def run_of_command(argv: Sequence[str]) -> ContainerRun | None:
    """Returns the run of a command line without variables and volumes, or None if the simulator cannot follow it."""
    from nodes.container_model.manifest import Manifest
    from nodes.container_model.model import model_of
    from nodes.container_model.shell import Surroundings, follow

    model = model_of(Manifest("busybox", tuple(argv)))
    if model.guess or not argv:
        return None
    return run_of(model, "".join(text for _, _, text in follow(argv, Surroundings()).output).splitlines())


@dataclass(frozen=True, slots=True)
class ContainerEnd:
    """`ends_at`: None if the container does not end."""

    ends_at: float | None
    exit_code: int = 0
    signal: int = 0
    reason: str = ""


def container_end(
    run: ContainerRun, started_at: float, termed_at: float | None, killed_at: float | None
) -> ContainerEnd:
    """A container ends by itself, by SIGTERM if it obeys it, or by SIGKILL, whichever is first."""
    ends: list[tuple[float, int, ContainerEnd]] = []
    if run.seconds is not None:
        at = started_at + run.seconds
        reason = "OOMKilled" if run.oom else "Completed" if run.exit_code == 0 else "Error"
        code = 137 if run.oom else run.exit_code
        ends.append((at, 0, ContainerEnd(at, code, 9 if run.oom else 0, reason)))
    if termed_at is not None and run.stop_seconds is not None:
        at = termed_at + run.stop_seconds
        ends.append((at, 1, ContainerEnd(at, run.stop_code, 0, "Completed" if run.stop_code == 0 else "Error")))
    if killed_at is not None:
        ends.append((killed_at, 2, ContainerEnd(killed_at, 137, 9, "Error")))
    return min(ends, key=lambda end: end[:2])[2] if ends else ContainerEnd(None)


def log_lines(run: ContainerRun, started_at: float, until: float, most: int = 1000) -> list[tuple[float, str]]:
    """The lines that a container has written by `until`, with their times. Of the periodic ones the last `most`."""
    lines = [(started_at, line) for line in run.log]
    if run.log_every > 0:
        count = int(max(until - started_at, 0.0) / run.log_every)
        first = max(count - most, 0)
        lines += [(started_at + number * run.log_every, f"tick {number}") for number in range(first + 1, count + 1)]
    return lines


def serving(run: ContainerRun, started_at: float, now: float) -> bool:
    """Whether http and tcp probes of a running container succeed."""
    age = now - started_at
    return age >= run.ready_after and (run.healthy_for is None or age < run.ready_after + run.healthy_for)
