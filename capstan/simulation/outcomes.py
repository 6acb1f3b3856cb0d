"""Where a sequence of inputs has led a simulated cluster, and how that differs from the one that was left behind.

An outcome is read from the cluster's files and disks, as `why` reads them, so taking it changes nothing.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any
from zlib import crc32

from capstan.simulation.actions import Action, log_lines
from capstan.simulation.files import OTHER_OUTCOME, seconds_text
from capstan.why.evidence import Evidence
from capstan.why.gathering.evidence import evidence_of_cluster
from cluster.api.kinds import KINDS
from cluster.api.meta import name_of, namespace_of
from cluster.api.table_convertor import table
from cluster.base.files.durable import replace_file
from cluster.base.printable import printable
from cluster.base.wording import aligned
from cluster.journal.decisions.values import DECISION
from cluster.journal.shown_states import UP, State
from cluster.journal.state_words import brief_value
from cluster.journal.text import describe
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import STATES

_COLUMNS = {
    "Node": ("Status",),
    "Deployment": ("Ready",),
    "StatefulSet": ("Ready",),
    "DaemonSet": ("Ready", "Desired"),
    "Job": ("Completions",),
    "Pod": ("Status", "Node"),
}
"""The kinds that are compared, each with the columns of `get` that say how it is."""
MOST_SHOWN = 15
_SHORT = 15
"""`brief_value` leaves nothing out of a value with at most so many letters."""


@dataclass(frozen=True, slots=True)
class Outcome:
    """The cluster at `time`, with the `actions` and the `decisions` since the moment from which the outcomes differ.
    `state` says in a few words how each host, the store and each workload is."""

    time: float
    digest: str
    actions: Sequence[str]
    decisions: Sequence[tuple[float, str]]
    state: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Comparison:
    """Two outcomes whose inputs were the same until the time `since`. `other` is the one that was left behind."""

    since: float
    other: Outcome
    present: Outcome

    @property
    def differences(self) -> dict[str, tuple[str, str]]:
        """The other and the present state of everything that differs. It is "-" for what does not exist."""
        other, present = self.other.state, self.present.state
        pairs = {name: (other.get(name, "-"), present.get(name, "-")) for name in {**other, **present}}
        return {name: pair for name, pair in pairs.items() if pair[0] != pair[1]}

    def __str__(self) -> str:
        lines = [f"Both outcomes had the same inputs until {seconds_text(self.since)}."]
        lines += _history("The other one", self.other, self.present)
        lines += _history("The present one", self.present, self.other)
        if self.present.digest == self.other.digest:
            return "\n".join([*lines, "", "They are the same, message for message."])
        lines += ["", *_table(self.differences)]
        if (behind := self.other.time - self.present.time) >= 0.001:
            lines += [
                "",
                f"The present one is {seconds_text(behind)} behind. Step on to compare them at the same time.",
            ]
        return "\n".join(map(printable, lines))


def _history(title: str, outcome: Outcome, rival: Outcome) -> Iterator[str]:
    yield from ("", f"{title}, until {seconds_text(outcome.time)}:")
    yield from first_lines(outcome.actions) or ["  Nothing was done."]
    common = {text for _, text in rival.decisions}
    if own := [f"{seconds_text(time):>11}  {text}" for time, text in outcome.decisions if text not in common]:
        yield "  Only here was it decided:"
        yield from first_lines(own)


def first_lines(lines: Sequence[str]) -> list[str]:
    return [*lines[:MOST_SHOWN], *([f"  ... and {len(lines) - MOST_SHOWN} more"] if lines[MOST_SHOWN:] else ())]


def _table(differences: Mapping[str, tuple[str, str]]) -> list[str]:
    if not differences:
        return ["No host, leader, node or workload differs. Other objects are not compared."]
    rows = [("WHAT", "OTHER", "PRESENT"), *((name, *pair) for name, pair in differences.items())]
    return aligned(rows)


def outcome_of(
    where: Path, status: Mapping[str, Any], since: float, actions: Sequence[Action], shown: Mapping[str, State]
) -> Outcome:
    """Sums up these actions and what has happened since a time. `status` is that of the stopped cluster, and `shown`
    has the states that its hosts show."""
    evidence, clock = evidence_of_cluster(Layout.of(where)), status["simulation"]
    hosts = {name: STATES.get(host["state"], "down") for name, host in status["hosts"].items()}
    state = {**hosts, "leader:store": _leader(evidence, hosts), **_workloads(evidence, clock["epoch"] + clock["now"])}
    later = (note for note in evidence.notes if note[0] >= since and note[4] == DECISION and note[2] in hosts)
    decisions = [(note[0], f"{note[2]} {describe(DECISION, note[5])}") for note in later]
    secrets = evidence.secrets()
    for host, values in shown.items():
        state |= _shown_values(host, values if secrets is None else secrets.in_own_body(values))
    outcome = Outcome(clock["now"], clock["digest"], log_lines(actions), decisions, state)
    return outcome if secrets is None else secrets.in_value(outcome)


def _shown_values(host: str, values: State) -> dict[str, str]:
    """A long value is abridged. So it gets a checksum, by which it differs even where it is not shown."""
    found = {}
    for name, value in values.items():
        is_abridged = isinstance(value, list | dict | str | bytes) and len(whole := repr(value)) > _SHORT
        checksum = f" #{crc32(whole.encode(errors='replace')):08x}" if is_abridged else ""
        found[f"{host} {name}"] = brief_value(value) + checksum
    del found[f"{host} {UP}"]
    return found


def _leader(evidence: Evidence, hosts: Mapping[str, str]) -> str:
    roles = {note[2]: note[5] for note in evidence.notes if note[4] == "role" and note[2].startswith("store-")}
    leading = [name for name, role in roles.items() if role["role"] == "leader" and hosts.get(name, "down") != "down"]
    return ", ".join(f"{name} in term {roles[name].get('term', 0)}" for name in leading) or "none"


def _workloads(evidence: Evidence, wall_time: float) -> dict[str, str]:
    read = evidence.objects(evidence.now, None) if evidence.objects else None
    if read is None:
        return {}
    found = {}
    for kind, wanted in _COLUMNS.items():
        objects = [dict(each) for each in read(kind) or ()]
        columns, rows = table(KINDS[kind], objects, wall_time, True)
        places = [[column.lower() for column in columns].index(name.lower()) for name in wanted]
        for obj, row in zip(objects, rows, strict=True):
            namespace = "" if namespace_of(obj) in ("", "default") else f"{namespace_of(obj)}/"
            joiner = " on " if kind == "Pod" else "/"
            found[f"{kind.lower()}/{namespace}{name_of(obj)}"] = joiner.join(str(row[place]) for place in places)
    return found


def keep(where: Path, outcome: Outcome) -> None:
    """Raises OSError."""
    replace_file(where / OTHER_OUTCOME, json.dumps(asdict(outcome)).encode(), sync=False)


def kept(where: Path) -> Outcome:
    """Raises OSError."""
    data = json.loads((where / OTHER_OUTCOME).read_bytes())
    return Outcome(**{**data, "decisions": [tuple(each) for each in data["decisions"]]})
