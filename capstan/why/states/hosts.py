"""The states of roles, hosts and machines."""

import math
from dataclasses import replace

from capstan.why.answer import Claim, Step
from capstan.why.causes import Causes
from capstan.why.chain import Link, State, derived
from capstan.why.indexes.decisions import STORE, TAKEOVERS, Noted
from capstan.why.indexes.processes import component_of
from capstan.why.obstacles import BRIEF
from capstan.why.states.lease_waits import standby_waits
from cluster.base.wording import listed
from cluster.journal.decisions.words import sentence


def role_state(causes: Causes, role: str, at: float) -> State:
    component = role.removeprefix("leader:")
    takeover = causes.indexes.decisions.last(role, at, *TAKEOVERS)
    if role == STORE and causes.indexes.evidence.engine == "eventual":
        step = Step(at, component, "runs the engine eventual, which records no reasons", "foreign")
        return State("The store has no leader", [derived(step, (), "foreign", "each replica takes writes on its own")])
    if foreign := _foreign_leader(causes, component, at, takeover.host if takeover else ""):
        return foreign
    leaderless = "The store has no leader" if role == STORE else f"No {component} leads"
    if takeover is None:
        waits = _candidates(causes, component, at)
        return (
            State(leaderless, waits=waits) if waits else State(f"The record has no election of a leading {component}")
        )
    if ended := causes.end_of_leadership(takeover, at):
        if all(causes.blocked(host, at) for host in causes.indexes.processes.of_component(component)):
            # None could lead now, however the last leader has come to its end.
            return State(leaderless, ended, _candidates(causes, component, at))
        standbys = standby_waits(causes, takeover, ended, at)
        return State(leaderless, waits=[*ended, *_candidates(causes, component, at), *standbys])
    leads = f"{takeover.host} leads the store" if role == STORE else f"{takeover.host} is the leading {component}"
    if at > takeover.time and (waits := causes.blocked(takeover.host, at)):
        is_new = at < takeover.time + BRIEF
        if not is_new and (others := _without_successor(causes, takeover, at)):
            return State(f"{leaderless} that works, and gets no other one", waits=[*waits, *others])
        if is_new:
            return State(f"{leads}, but cannot write", [causes.decided(takeover)], waits)
        return State(f"{leads}, but cannot write", waits=[*waits, *standby_waits(causes, takeover, waits, at)])
    earlier = causes.indexes.decisions.last(role, math.nextafter(takeover.time, -math.inf), *TAKEOVERS)
    if earlier is not None and earlier.host == takeover.host:
        leads += " again, after it had stopped leading"
    return State(leads, [causes.decided(takeover)], claims=[Claim(takeover.host, "leading", at)])


def _without_successor(causes: Causes, takeover: Noted, at: float) -> list[Link]:
    """Returns why the other members of the store elect no leader in the place of one that cannot work."""
    if takeover.decision.subject != STORE:
        return []
    members = [host for host in causes.indexes.processes.of_component("store") if host != takeover.host]
    blocked = [causes.blocked(host, at) for host in members]
    is_refused = any(link.step.rule == "raft-no-majority" for links in blocked for link in links)
    return [link for links in blocked for link in links] if is_refused else []


def _candidates(causes: Causes, component: str, at: float) -> list[Link]:
    return [link for host in causes.indexes.processes.of_component(component) for link in causes.blocked(host, at)]


def _foreign_leader(causes: Causes, component: str, at: float, last_known: str) -> State | None:
    """Other engines and a student's Raft note only their roles, and Kubernetes' own programs note nothing."""
    indexes = causes.indexes
    clause = "it was elected by a program that records no reasons"
    for time, _, host, _, _, data in reversed(indexes.roles):
        if time < at and data.get("role") == "leader" and component_of(host) == component:
            if indexes.decisions.has_led(host) or indexes.evidence.since > time:
                return None
            link = derived(Step(time, host, "became leader", "foreign"), (), "foreign", clause)
            return State(f"{host} is the leading {component}", [link])
    for host in indexes.processes.of_component(component):
        if not last_known and (program := indexes.evidence.foreign.get(host)):
            step = Step(at, host, f"runs {program}, which records no reasons", "foreign")
            return State(f"The leading {component} is not known", [derived(step, (), "foreign", clause)])
    return None


def awaiting_role(causes: Causes, component: str, work: str, subject: str, at: float) -> list[Link]:
    """Returns why no leader of the component can do that work, or nothing if one can."""
    waits = role_state(causes, f"leader:{component}", at).waits
    if not waits:
        return []
    step = Step(at, component, f"has no working leader that could {work}", "awaits-leader", subject, waits=True)
    return [derived(step, waits)]


def host_state(causes: Causes, host: str, at: float) -> State:
    if downtime := next(causes.indexes.processes.downtimes(host, at, at), None):
        claim = Claim(host, "paused" if downtime.is_pause else "down", at)
        return State(f"{host} is {claim.condition}", causes.held_down(downtime, at), lasts_at=at, claims=[claim])
    return replace(_running_host(causes, host, at), claims=[Claim(host, "running", at)])


def _running_host(causes: Causes, host: str, at: float) -> State:
    if waits := causes.blocked(host, at):
        restarts = [causes.started(host, at)] if causes.indexes.processes.last_end(host, at) else []
        return State(f"{host} runs, but cannot do its work", waits=waits, consequences=restarts)
    if decided := causes.indexes.own.last_of_host(host, at):
        return decision_state(causes, decided)
    latest = next(causes.indexes.processes.downtimes(host, -math.inf, at), None)
    if latest is not None and latest.is_pause:
        return State(
            f"{host} runs again, after it stood still for {latest.until - latest.since:.1f} s", [causes.down(latest)]
        )
    has_ended = causes.indexes.processes.last_end(host, at)
    return State(f"{host} has started again" if has_ended else f"{host} runs", [causes.started(host, at)])


def decision_state(causes: Causes, noted: Noted) -> State:
    """Returns a decision of one of the user's own hosts, with its causes."""
    text, link = f"{noted.host} {sentence(noted.decision)}", causes.decided(noted)
    if not noted.decision.because:
        return State(f"{text}, and named no cause", consequences=[link], own_decision=noted)
    return State(text, [link], own_decision=noted)


def machine_state(causes: Causes, machine: str, at: float) -> State:
    processes = causes.indexes.processes
    hosts = [host for host, its_machine in processes.machines.items() if its_machine == machine]
    blocked = {host: links for host in hosts if (links := causes.blocked(host, at))}
    if blocked:
        waits = [link for links in blocked.values() for link in links]
        return State(f"On {machine}, {listed(list(blocked))} cannot work", waits=waits)
    restarted = [host for host in hosts if processes.last_end(host, at)]
    text = f"On {machine}, {listed(restarted)} started again" if restarted else f"{machine} runs"
    return State(text, [causes.started(host, at) for host in restarted or hosts])
