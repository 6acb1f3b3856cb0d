"""Decides whether the verdict of a mutant may stand.

A mutant is refused, unknown or violated, or it holds and its short form says what was not touched or not judged. It
may hold without that only if it is another fair experiment. That is read from the run's records and from what the tests
know about their application, without the checkers' own idea of an application or of a touch.
"""

import math

from capstan.report.summary import summary
from cluster.api.views import pod_ready
from tests.capstan.report.test_brief import checked_brief
from tests.scenarios.mutants.experiments import OWN_PODS

OF_ANSWERS = {"availability", "latency", "linearizable", "lost-writes", "set", "replicas-agree"}
OF_WRITES = {"lost-writes", "set", "replicas-agree"}


def _signs(verdict):
    """Returns the details that may show a mistake. That an outage ended with its fault does not."""
    return [each for each in verdict.details if each.key != "ended-by-healing"]


def assert_right(run, verdict):
    """An experiment itself has no details, so each such clause of a mutant comes from its mistake."""
    assert (verdict.outcome, _signs(verdict)) == ("violated", []), summary(run, verdict)
    assert not why_unfair(run, verdict)


def assert_same(verdict, original):
    def facts(each):
        return each.outcome, each.missing, each.subject, each.details, [r.finding.outcome for r in each.results]

    assert facts(verdict) == facts(original)


def assert_no_false_green(run, verdict):
    if verdict.outcome != "holds":
        return
    shown = checked_brief(run, verdict)
    if _signs(verdict):
        assert _signs(verdict)[0].text.lower() in shown.lower()
    elif not run.strikes and not any(event.role == "change" for event in run.moments):
        assert "No fault struck." in shown
    else:
        assert not (why := why_unfair(run, verdict)), f"{why}, and yet: {shown}"
        assert verdict.risk
        if run.meta.own_clients and not any(loss.bytes for fault in run.strikes for loss in fault.losses or ()):
            assert "No power cut tested the syncs." in shown or "took 0 unsynced bytes" in shown


def why_unfair(run, verdict):
    """Returns why the run is no experiment on the application, or "" if it is one."""
    checks = {result.finding.check for result in verdict.results}
    asking = {each.workload for each in run.contacts if each.pod.startswith(OWN_PODS)}
    operations = [o for o in run.operations if o.workload in asking and o.mode != "final"]
    if not any(o.outcome == "ok" for o in operations):
        return "the application answered no client"
    if not (times := list(_times_of_harm(run))):
        return "nothing happened to its pods"
    if not any(o.start < until and since < _end(o) for since, until in times for o in operations):
        return "no client asked while something happened to its pods"
    if checks.isdisjoint(OF_ANSWERS):
        return "no check read its answers"
    if "availability" not in checks and any(o.asks_service and o.outcome == "fail" for o in operations):
        return "no check counted the requests that failed"
    return _why_no_data_at_risk(run, checks) if checks & OF_WRITES else ""


def _why_no_data_at_risk(run, checks):
    used = {each.pod for each in run.contacts if each.pod.startswith(OWN_PODS)}
    harmful = [fault for fault in run.strikes if _harms(run, fault, used)]
    if not harmful:
        return "nothing happened to a pod that was used"
    end = max(math.inf if fault.until is None else fault.until for fault in harmful)
    if not any(o.kind in ("write", "add") and o.outcome == "ok" and o.end < end for o in run.operations):
        return "no write was acknowledged in time to be lost"
    if "replicas-agree" in checks and len({each.pod for each in run.contacts if each.workload} & used) < 2:
        return "one pod was compared with itself"
    return ""


def _harms(run, fault, pods):
    """Returns whether a fault has hit one of the pods whose names begin so, or ended the containers of its node."""
    hit = " ".join(f"{link.src} {link.dst}" for link in fault.links if link.hit)
    events = (event for event in run.events if event.kind == "Pod" and _name(event.object).startswith(tuple(pods)))
    nodes = {event.object["spec"].get("nodeName") for event in events}
    machines = {run.meta.machines.get(name, name) for name in fault.targets}
    return any(name in hit for name in pods) or (fault.did("containers ended") and bool(machines & nodes))


def _end(operation):
    return operation.failure.time if operation.failure else operation.end


def _times_of_harm(run):
    """Yields the times in which a pod of the application was struck, cut off, without power or deleted.

    A pod that has lost its readiness, as with its node, is out of its Services and so counts too."""
    start, _ = run.meta.phases["timeline"]
    pods = [event for event in run.events if event.kind == "Pod" and _name(event.object).startswith(OWN_PODS)]
    yield from ((event.time, math.inf) for event in pods if event.type == "DELETED" and event.time >= start)
    yield from _times_without_readiness(pods, start)
    for fault in run.strikes:
        if _harms(run, fault, OWN_PODS):
            if any(effect.lingers for effect in fault.effects) or fault.until is None:
                yield fault.since, math.inf
            elif fault.until - fault.since >= 0.1:
                yield fault.since, fault.until


def _times_without_readiness(pods, start):
    ready, since = set(), {}
    for event in pods:
        name = _name(event.object)
        if pod_ready(event.object):
            ready.add(name)
            if name in since:
                yield since.pop(name), event.time
        elif name in ready and event.time >= start:
            since.setdefault(name, event.time)
    yield from ((time, math.inf) for time in since.values())


def _name(pod):
    return f"{pod['metadata']['namespace']}/{pod['metadata']['name']}"
