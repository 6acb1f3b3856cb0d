"""The CAP experiment as one page, in steps that can be shown in a lecture. The page has no scripts and loads
nothing."""

from collections.abc import Sequence
from dataclasses import dataclass

from capstan.report.cap.drawing import LABEL, LANE, WIDTH, layout_lanes, server_snapshots
from capstan.report.cap.report import CapReport
from capstan.report.cap.text import (
    classify_pacelc,
    describe_latency_source,
    describe_normal_behaviour,
    describe_partition_behaviour,
    latency_lines,
    ledger_lines,
    outcome_lines,
)

ENGINES = {
    "raft": "Capstan's own store. Its members elect a leader, and a write counts when a majority has it (Raft).",
    "eventual": "A store without a leader. Each member answers by itself and passes its writes on; the latest wins.",
    "raftos": "A small, published Raft library for Python, run as it is. It breaks several of Raft's rules.",
    "etcd": "The store of Kubernetes itself, built on Raft.",
}
FATES = (
    ("fresh", "read, up to date"),
    ("stale", "read, stale"),
    ("written", "write, acknowledged and kept"),
    ("lost", "write, acknowledged but lost"),
    ("refused", "refused, without effect"),
    ("unanswered", "no answer"),
)
STEPS = (
    (
        "before",
        "Two sides, one register",
        "The store has three members and one register, a single key, with the value v0. The minority is one member: "
        "the leader, if the engine has one. The majority is the other two. Gilbert and Lynch call them G1 and G2.",
    ),
    (
        "cut",
        "The network is partitioned",
        "No message gets through between the sides. Neither side can tell whether the other has crashed or cannot be "
        "reached.",
    ),
    (
        "written",
        "Clients write on both sides",
        "In turn, one client writes v1, v2, ... to the majority, and another writes x1, x2, ... to the minority. "
        "Which side may acknowledge a write?",
    ),
    (
        "late",
        "Clients continue to read and write",
        "The boxes show the values that the replicas on each side return at the end of the partition. Below them are "
        "all operations.",
    ),
    ("healed", "The partition heals", "The boxes show the values that linearizable reads return afterwards."),
)


@dataclass(frozen=True, slots=True)
class CapPage:
    """`seconds`: length of the partition. `distance`: latency between the sides in the measurement without a partition,
    in seconds. `replay`: the command that repeats the experiment."""

    reports: tuple[CapReport, ...]
    world: str
    seed: int
    seconds: float
    distance: float
    replay: str


def render_page(content: CapPage) -> str:
    """The page. For an engine whose experiment failed it shows the reason."""
    from jinja2 import Environment, PackageLoader, StrictUndefined

    environment = Environment(
        loader=PackageLoader("capstan.report", "."),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    reports = content.reports
    return environment.get_template("cap.html.j2").render(
        page=content,
        engines=[report.engine for report in reports],
        columns=[_engine_column(report) for report in reports],
        about=ENGINES,
        steps=STEPS,
        fates=FATES,
        ledger=_grouped(list(ledger_lines(reports))),
        outcomes=list(outcome_lines(reports)),
        latency=_grouped(list(latency_lines(reports))),
        times=describe_latency_source(content.world, content.distance),
        width=WIDTH,
        label_width=LABEL,
        lane_height=LANE,
    )


@dataclass(frozen=True, slots=True)
class _EngineColumn:
    """The texts and diagrams of one engine."""

    engine: str
    pacelc: str
    sentences: Sequence[str]
    otherwise: str
    problems: Sequence[str]
    servers: object
    lanes: object


def _engine_column(report: CapReport) -> _EngineColumn:
    complete = bool(report.history)
    return _EngineColumn(
        report.engine,
        classify_pacelc(report).name,
        describe_partition_behaviour(report) if complete else [report.problem],
        describe_normal_behaviour(report) if complete else "",
        report.problems(),
        server_snapshots(report) if complete else None,
        layout_lanes(report) if complete else None,
    )


def _grouped(lines: Sequence[list[str]]) -> list[tuple[str, list[list[str]]]]:
    """The lines grouped by their first cell, the side."""
    groups: dict[str, list[list[str]]] = {}
    for line in lines:
        groups.setdefault(line[0], []).append(line[1:])
    return list(groups.items())
