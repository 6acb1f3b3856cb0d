"""The state of the cluster in sentences: a headline, and a few about the store for each side of a cut."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from capstan.ui.view.network import Side
from cluster.base.wording import first_few

Members = Mapping[str, Mapping[str, Any]]
"""The members of the store by name. Each has `role` and `term`, and `lags` or `cut` if it is behind or has no link to
the leader. The role of a member that cannot say it is in ABSENT."""
ABSENT = ("down", "paused", "silent")


def leader_among(members: Members, names: Sequence[str]) -> str:
    """The one of the newest term, if several take themselves for the leader."""
    return max((n for n in names if members[n]["role"] == "leader"), key=lambda n: members[n]["term"], default="")


def _why_apart(name: str, member: Mapping[str, Any], leader: str) -> str:
    """Returns a sentence if a member does not keep up with the leader, and otherwise ""."""
    role = member["role"]
    if role in ABSENT:
        return f"{name} does not answer." if role == "silent" else f"{name} is {role}."
    if leader in ("", name):
        return ""
    if member.get("cut"):
        return f"The link between {name} and the leader is cut."
    if role == "leader" or "candidate" in role:
        return f"{name} does not follow the leader."
    return f"{name} lags behind." if member.get("lags") else ""


def _is_majority(names: Sequence[str], members: Members) -> bool:
    votes = {name: int(member.get("votes", 1)) for name, member in members.items()}
    return 2 * sum(votes[name] for name in names) > sum(votes.values())


def describe_side(side: Side, members: Members, engine: str, added: Collection[str] = ()) -> dict[str, Any]:
    """Says what one side of a partition can do. `added` are the user's own hosts.

    Its `tone` is ok if it takes writes, fail if it cannot, and unknown if it soon may."""
    running = [name for name in side.members if members[name]["role"] not in ABSENT]
    count, leader = f"{len(running)} of {len(members)} members", leader_among(members, running)
    apart = [why for name in side.members if (why := _why_apart(name, members[name], leader))]
    following = [name for name in side.members if not _why_apart(name, members[name], leader)]
    in_step = len(following)
    if not side.members:
        tone, title = "fail", "Cut off from the store"
        text = "Its containers run on, but its kubelets cannot report: nodes turn NotReady, and pods are replaced."
        if set(side.machines) <= set(added):  # a host's own machine has its name, and is no node
            text = "Your hosts there run on, but reach neither the store nor the API."
    elif engine == "eventual" and running:
        tone, title = "ok", f"No leader needed: {count}"
        text = "Each member answers by itself. Reads may be stale, and of two conflicting writes one is lost."
    elif engine == "eventual":
        tone, title = "fail", f"No member answers: {count}"
        text = "Any one of its members could take writes, if it ran."
    elif not _is_majority(running, members):
        tone, title = "fail", f"Minority: {count}"
        text = f"{leader} still takes itself for the leader. " if leader else ""
        text += "Without a majority it can neither commit a write nor know that its data is current."
    elif leader and not _is_majority(following, members):
        tone, title = "unknown", f"No majority follows {leader}: {in_step} of {len(members)} members"
        text = "Writes wait until a majority has caught up, or has elected another leader."
    elif leader:
        tone, title = "ok", f"Majority: {in_step} of {len(members)} members"
        text = f"They elected {leader} for term {members[leader]['term']}. A write counts once a majority has it."
    else:
        tone, title = "unknown", f"Majority: {count}"
        text = "They are enough to elect a leader. Requests wait until they have one."
    text += "".join(f" {name} has two votes." for name in running if members[name].get("votes") == 2)
    names = {"members": side.members, "machines": side.machines, "apart": apart}
    return {"tone": tone, "title": title, "text": text, "leader": leader if tone == "ok" else "", **names}


def with_warning(side: dict[str, Any]) -> dict[str, Any]:
    """Returns a side as the page shows it. One that takes writes is not ok if it gives stale answers."""
    return side | {"tone": "unknown"} if side["tone"] == "ok" and side["stale"] else side


def _disagree(working: Sequence[Mapping[str, Any]]) -> bool:
    return len(working) > 1 and any(side.get("stale") for side in working)


def _state_of_store(sides: Sequence[Mapping[str, Any]], engine: str) -> str:
    working = [side for side in sides if side["tone"] == "ok"]
    if working and (leader := working[0]["leader"]):
        return f"{leader} leads the {'majority, which goes on' if len(sides) > 1 else 'store'}."
    if _disagree(working):
        return "The sides disagree: each takes writes, and their clients get stale answers."
    if working:
        return "Every running member of the store takes writes."
    if engine == "eventual":
        return "No member of the store answers: nothing can be changed."
    if any(side["tone"] == "unknown" for side in sides):
        return "The store is electing a leader."
    return "The store has no majority: nothing can be changed."


def headline(
    sides: Sequence[Mapping[str, Any]],
    faults: int,
    not_ready: Sequence[str],
    troubles: Sequence[str] = (),
    zones: Mapping[str, str] | None = None,
    engine: str = "raft",
) -> dict[str, Any]:
    """Sums the cluster up. Its tone is ok only if nothing at all is known to be wrong.

    `sides` are from `describe_side`, `troubles` are sentences about objects, and `zones` has the zone of each node."""
    working = [side for side in sides if side["tone"] == "ok"]
    leader = working[0]["leader"] if working else ""
    store = _state_of_store(sides, engine)
    first = ""
    if len(sides) > 1:
        cut = [name for side in sides[:-1] for name in side["machines"] or side["members"]]
        zone = _whole_zone(cut, zones or {})
        first = f"Zone {zone} is cut off. " if zone else f"{_subject(cut)} cut off. "
    elif faults:
        first = f"{_in_force(faults)} "
    wrong = [why for side in working for why in side.get("apart", ())][:2]
    if len(sides) == 1 and sides[0].get("stale"):
        wrong.append("Clients get stale answers.")
    wrong += [f"{_subject(not_ready)} not Ready."] if not_ready else []
    wrong += troubles[:1]
    if (more := len(troubles) - 1) > 0:
        wrong.append(f"{more} more {'object needs' if more == 1 else 'objects need'} attention.")
    tone = "fail" if not working else "unknown" if first or wrong else "ok"
    line: dict[str, Any] = {"tone": tone, "text": " ".join((first + store, *wrong)), "leader": leader}
    return line | {"disagree": True} if _disagree(working) else line


def describe_groups(groups: Sequence[Side]) -> list[dict[str, Any]]:
    """Returns the sides of a cluster without a store. Those beside a single largest one count as cut off."""
    sizes = [len(group.machines) for group in groups]
    if sizes.count(max(sizes)) > 1:
        return [{"tone": "unknown", "machines": group.machines} for group in groups]
    return [{"tone": "ok" if len(g.machines) == max(sizes) else "fail", "machines": g.machines} for g in groups]


def headline_of_hosts(groups: Sequence[Mapping[str, Any]], faults: int, states: Mapping[str, str]) -> dict[str, str]:
    """Sums up a cluster that has only added hosts. `groups` are from `describe_groups`, and `states` are by host."""
    sentences = []
    if cut := [name for group in groups if group["tone"] == "fail" for name in group["machines"]]:
        sentences.append(f"{_subject(cut)} cut off.")
    elif len(groups) > 1:
        sentences.append(f"The hosts are cut into {len(groups)} groups.")
    elif faults:
        sentences.append(_in_force(faults))
    running = list(states.values()).count("running")
    tone = "fail" if not running else "unknown" if sentences else "ok"
    if running == len(states):
        sentences.append("Your host runs." if running == 1 else f"Your {running} hosts run.")
    return with_stopped_hosts({"tone": tone, "text": " ".join(sentences), "leader": ""}, states)


def with_stopped_hosts(line: dict[str, str], states: Mapping[str, str]) -> dict[str, str]:
    """Returns a headline that also names those of the user's hosts that are down or paused."""
    for state in ("down", "paused"):
        if names := [name for name in states if states[name] == state]:
            tone = "unknown" if line["tone"] == "ok" else line["tone"]
            line = line | {"tone": tone, "text": f"{line['text']} {_subject(names)} {state}.".lstrip()}
    return line


def _in_force(faults: int) -> str:
    return f"{faults} {'fault is' if faults == 1 else 'faults are'} in force."


def _whole_zone(machines: Sequence[str], zones: Mapping[str, str]) -> str:
    """Returns the zone that consists of exactly these machines, or ""."""
    zone = zones.get(machines[0], "")
    return zone if {machine for machine, own in zones.items() if own == zone} == set(machines) else ""


def _subject(names: Sequence[str]) -> str:
    return f"{first_few(names)} {'is' if len(names) == 1 else 'are'}"
