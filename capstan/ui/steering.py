"""The user's choices as the page shows them: what can be chosen, and those in force as faults."""

from collections.abc import Collection, Mapping
from typing import Any

from capstan.simulation.choosing import Choosing
from capstan.ui.view.network import CHOSEN, CUT, Fault
from cluster.faults.rules import Partition
from cluster.world import choices
from cluster.world.choices import Choice

Row = Mapping[str, Any]
FAULT = "choice"
"""The ID of a choice among the page's faults is this word, a colon and its own ID."""


def shown(answer: Row, choosing: Choosing, *, is_slow: bool) -> dict[str, Any]:
    """Returns the state `steering` for an answer to the question `choices`."""
    if not is_slow:  # only the messages that are held back stay long enough to be read
        held = [each for each in answer["messages"] if each["held"]]
        count = answer["count"] - len(answer["messages"]) + len(held)
        answer = {**answer, "messages": held, "count": count, "arrived": None}
    found = choosing.shown(answer)
    return found | {
        "holdsAll": any(Choice.from_row(each["choice"]).holds_all for each in answer["inForce"]),
        "isSlow": is_slow,
    }


def faults_of(status: Row) -> list[Fault]:
    """Returns the choices in force. Holding all messages back is a way of watching, and so is not among them."""
    machine_of = {name: host["machine"] for name, host in status["hosts"].items()}
    faults = []
    for row in status.get("choices", ()):
        choice = Choice.from_row(row["choice"])
        if choice.holds_all:
            continue
        rules = (_cut(choice.hosts, machine_of),) if choice.action == choices.ISOLATE else ()
        id = f"{FAULT}:{row['id']}"
        faults.append(Fault(id, choice.sentence(), CUT if rules else "", rules, origin=CHOSEN, since=row["since"]))
    return faults


def stopped_hosts(status: Row) -> list[str]:
    in_force = (Choice.from_row(row["choice"]) for row in status.get("choices", ()))
    return [host for choice in in_force if choice.action in (choices.KILL, choices.PAUSE) for host in choice.hosts]


def _cut(hosts: Collection[str], machine_of: Mapping[str, str]) -> Partition:
    """Returns a rule that acts as the choice does. An end also names the machines that are wholly on its side."""
    others = [name for name in machine_of if name not in hosts]
    inside = {machine_of[name] for name in hosts if name in machine_of}
    outside = {machine_of[name] for name in others}
    return Partition((*hosts, *sorted(inside - outside)), (*others, *sorted(outside - inside)))
