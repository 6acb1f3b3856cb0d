"""Answers the question `choices`: what a user can choose now, and what has become of the earlier choices."""

from typing import TYPE_CHECKING, Any

from capstan.nemesis.chosen_requests import is_member
from capstan.simulation.server.following import Followed
from capstan.simulation.server.steering import Steering
from cluster.sim.host import Boot
from cluster.sim.loop import SimHandle
from cluster.sim.under_way import Sent
from cluster.supervisor.control_protocol import Message
from cluster.world import choices
from cluster.world.choices import Choice

if TYPE_CHECKING:
    from capstan.simulation.server.simulation import Simulation

MOST_MESSAGES = 100
_LARGEST_BODY = 20_000


def prospect(simulation: Simulation, request: Message) -> Message:
    """The request may name a read or a write to `follow`. `made` and `states` ask for more.

    A `page` also gets the latest choice, the order in which the messages were sent, and of a flood Raft's first."""
    steering = simulation.steering
    under_way, held = steering.chooser.under_way(), set(map(id, steering.chooser.held()))
    if request.get("page") and len(under_way) > MOST_MESSAGES:
        under_way.sort(key=lambda each: not each.message[2].startswith("raft."))
    messages = []
    for each in under_way[:MOST_MESSAGES]:
        sent = steering.sent.of(each.message)
        row = _message(steering, sent) | {"arrives": each.arrives, "held": id(each.message) in held}
        messages.append(row | {"order": sent.order} if request.get("page") else row)
    answer = {
        "now": simulation.now,
        "messages": messages,
        "count": len(under_way),
        "hosts": _hosts(steering),
        "inForce": in_force(simulation),
        "requests": [_request(steering, each, request.get("follow")) for each in steering.following.latest],
        "arrived": _latest_arrival(simulation),
        "play": _play(simulation),
    }
    if request.get("made"):
        answer["made"] = [(made.choice, made.since, made.until) for made in steering.chooser.made]
    if request.get("page"):
        answer |= _latest_choices(steering)
    if request.get("states"):
        answer["states"] = steering.chooser.states.latest
    return answer


def _latest_choices(steering: Steering) -> Message:
    made = steering.chooser.made
    writes = sum(each.choice.action == choices.WRITE for each in made)
    return {"chosen": {"choice": made[-1].choice, "time": made[-1].since} if made else None, "writes": writes}


def in_force(simulation: Simulation) -> list[Message]:
    """Returns the lasting choices, each with the one that ends it."""
    lasting = simulation.steering.lasting()
    return [{"id": each.id, "choice": each.choice, "since": each.since, "end": _end(each.choice)} for each in lasting]


def _end(choice: Choice) -> str:
    if choice.is_of_one_message:
        return f"{choices.DELIVER}: {choice.subject}"
    action = choices.START if choice.action in (choices.KILL, choices.PAUSE) else choices.HEAL
    return f"{action}: {choice.subject}"


def _message(steering: Steering, sent: Sent) -> Message:
    name, body = sent.name, sent.message[8]
    return {
        "name": str(name),
        "kind": name.name,
        "from": name.host,
        "to": name.to,
        "body": body if len(body) <= _LARGEST_BODY else None,
        "size": len(body),
        "isOwn": steering.is_own(name.host) or (steering.is_own(name.to) and not sent.message[0].length),
        "requests": steering.following.requests_of(sent),
    }


def is_paused(boot: Boot) -> bool:
    """A host that a broken invariant has halted is shown as it was then."""
    return boot.parked is not None and not boot.dead


def _hosts(steering: Steering) -> dict[str, Message]:
    world, timers = steering.world, dict[Any, float]()
    for due, _, item in world.loop.heap:
        if type(item) is SimHandle and item.owner is not None and not item.is_cancelled:
            timers[item.owner] = min(due, timers.get(item.owner, due))
    cuts = [made.choice for made in steering.lasting() if made.choice.action == choices.ISOLATE]
    found = {}
    for name in world.hosts():
        boot = world.network.hosts[name].boot
        state = "down" if boot is None else "paused" if is_paused(boot) else "running"
        found[name] = {
            "state": state,
            "timeout": max(0.0, timers[boot] - world.time()) if state == "running" and boot in timers else None,
            "isCutOff": any(name in cut.hosts for cut in cuts),
            "takesRequests": is_member(name) or steering.is_own(name),
        }
    return found


def _request(steering: Steering, followed: Followed, wanted: object) -> Message:
    request = followed.request
    row = {"number": request.number, "choice": request.choice, "began": request.began, "ended": request.ended}
    row |= {"outcome": request.outcome, "value": request.value, "remark": request.remark}
    if wanted != request.number:
        return row
    hops = [
        _message(steering, hop.sent) | {"sent": hop.time, "arrived": hop.arrived, "lost": hop.is_lost}
        for hop in followed.hops
    ]
    return row | {"messages": hops, "hasMore": followed.is_full}


def _latest_arrival(simulation: Simulation) -> Message | None:
    record = simulation.recent.latest_arrival(simulation.targets)
    if record is None or (sent := simulation.steering.sent.get(record[6], record[8])) is None:
        return None
    return _message(simulation.steering, sent) | {"time": record[0]}


def _play(simulation: Simulation) -> Message | None:
    if (play := simulation.play) is None:
        return None
    said = [{**fields, "time": time} for time, fields in play.said]
    facts = {"leftAt": play.left_at, "healedAt": play.healed_at, "isOver": play.is_over, "problem": play.problem}
    return {"said": said, "hasHalted": play.has_halted, **facts}
