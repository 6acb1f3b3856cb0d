"""The journal of a run in the format of Chaos Toolkit, for its reports and other tools that read it.

    chaoslib-version, platform, node, experiment, start, status, deviated, steady_states, run, rollbacks, end, duration

Faults, awaited conditions and other events of the timeline become activities. The checks become probes of the steady
state after the run; a probe is met if the check had the expected outcome.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any

from capstan.checkers.checker import CheckResult, Verdict
from capstan.history.run import InjectedFault, Role, Run, TimelineEvent
from capstan.history.secrets.values import without_manifests_values
from capstan.report.explanation import explanation_lines
from capstan.report.verdict import could_not_start, outcome_word, reason

TOOLKIT_VERSION = "1.44.0"
"""The version of Chaos Toolkit's library that writes this format."""
BEFORE, AFTER = "steady state: ", "steady state again: "
"""How the texts of the steady state's events begin (`capstan.execution.runner`)."""

Activity = dict[str, Any]


def write_journal(
    run: Run, verdict: Verdict, experiment: Mapping[str, Any] | None = None, platform: str = "", node: str = ""
) -> dict[str, Any]:
    """The journal as data. `experiment`: the exported scenario (`capstan.scenario.importers.chaostoolkit.writer`);
    by default it is made from the activities of the run. `platform`, `node`: where it ran. The field `deviated` is true
    if the steady state did not return, or if a check had an unexpected outcome. A run that could not start has the
    status "failed" and does not deviate, as an experiment whose steady state is not met at its start."""
    began = datetime.fromisoformat(run.meta.began) if run.meta.began else datetime.fromisoformat("1970-01-01T00:00:00Z")
    when = _Timestamps(began, run.meta.seconds)
    before, after = _steady(run.moments, "steady", when), _steady(run.moments, "steady again", when)
    checks = [_check(judged, when) for judged in verdict.results]
    if could_not_start(verdict):
        probes = [*(before["probes"] if before else ()), _false_start(run, verdict, when)]
        before, after = {"steady_state_met": False, "probes": probes}, None
    elif after is None and checks:
        after = {"steady_state_met": True, "probes": []}
    if after is not None:
        after["probes"] += checks
        after["steady_state_met"] = all(probe["tolerance_met"] for probe in after["probes"])
    activities = _activities(run, when)
    return {
        "chaoslib-version": TOOLKIT_VERSION,
        "platform": platform,
        "node": node,
        "experiment": _experiment(run, activities) if experiment is None else without_manifests_values(experiment),
        "start": when.at(0.0),
        "status": _status(run, before),
        "deviated": after is not None and not after["steady_state_met"],
        "steady_states": {"before": before, "after": after, "during": []},
        "run": activities,
        "rollbacks": _rollbacks(run, when),
        "end": when.at(run.meta.seconds),
        "duration": run.meta.seconds,
    }


class _Timestamps:
    """Converts seconds of the run to timestamps."""

    def __init__(self, began: datetime, seconds: float) -> None:
        self.began = began
        self.seconds = seconds

    def at(self, time: float) -> str:
        return (self.began + timedelta(seconds=time)).isoformat()

    def run(self, activity: Activity, since: float, until: float, output: Any, failed: bool) -> dict[str, Any]:
        return {
            "activity": activity,
            "output": output,
            "start": self.at(since),
            "status": "failed" if failed else "succeeded",
            "end": self.at(until),
            "duration": round(until - since, 6),
        }


def _status(run: Run, before: Mapping[str, Any] | None) -> str:
    interrupted = not run.meta.complete and (run.meta.interrupted or not run.meta.problem)
    if before is not None and not before["steady_state_met"]:
        return "interrupted" if run.meta.interrupted else "failed"
    return "completed" if run.meta.complete else "interrupted" if interrupted else "aborted"


def _provider(func: str, arguments: Mapping[str, Any]) -> dict[str, Any]:
    return {"type": "python", "module": "capstan", "func": func, "arguments": dict(arguments)}


def _steady(moments: Sequence[TimelineEvent], role: Role, when: _Timestamps) -> dict[str, Any] | None:
    """The steady state with a probe for each condition; None if the run has no events about it."""
    probes = []
    for moment in moments:
        if moment.role != role:
            continue
        condition = moment.text.removeprefix(BEFORE if role == "steady" else AFTER)
        activity: Activity = {"type": "probe", "name": condition, "tolerance": True}
        activity["provider"] = _provider("await_", {"condition": condition})
        met = moment.outcome == "ok"
        output = {"ok": True, "violated": False}.get(moment.outcome)
        probes.append(when.run(activity, moment.time, moment.time, output, output is None) | {"tolerance_met": met})
    return {"steady_state_met": all(p["tolerance_met"] for p in probes), "probes": probes} if probes else None


def _false_start(run: Run, verdict: Verdict, when: _Timestamps) -> dict[str, Any]:
    activity: Activity = {"type": "probe", "name": outcome_word(verdict), "tolerance": True}
    activity["provider"] = _provider("start", {})
    output = {"reason": reason(verdict), "explanation": explanation_lines(run, verdict)}
    return when.run(activity, 0.0, when.seconds, output, True) | {"tolerance_met": False}


def _check(judged: CheckResult, when: _Timestamps) -> dict[str, Any]:
    finding = judged.finding
    activity: Activity = {"type": "probe", "name": finding.check, "tolerance": judged.expected}
    activity["provider"] = _provider("check", {"check": finding.check})
    output = {"said": finding.outcome, "summary": finding.summary, "because": list(finding.because)}
    made = when.run(activity, when.seconds, when.seconds, output, finding.outcome == "unknown")
    return made | {"tolerance_met": judged.as_expected}


def _activities(run: Run, when: _Timestamps) -> list[dict[str, Any]]:
    found = [(strike.since, _strike(strike, when)) for strike in run.strikes]
    found += [(m.time, _moment(m, when)) for m in run.moments if m.role not in ("steady", "steady again")]
    return [activity for _, activity in sorted(found, key=lambda pair: pair[0])]


def _strike(strike: InjectedFault, when: _Timestamps) -> dict[str, Any]:
    until = when.seconds if strike.over_at is None else strike.over_at
    activity: Activity = {"type": "action", "name": strike.name, "background": until > strike.since}
    activity["provider"] = _provider(strike.action, strike.args)
    output = {
        "targets": list(strike.targets),
        "proof": strike.proof,
        "hit": sum(link.hit for link in strike.links),
        "passed": sum(link.passed for link in strike.links),
    }
    made = when.run(activity, strike.since, until, output, bool(strike.error))
    return made | ({"exception": [strike.error]} if strike.error else {})


def _moment(moment: TimelineEvent, when: _Timestamps) -> dict[str, Any]:
    kind = "probe" if moment.outcome else "action"
    activity = {"type": kind, "name": moment.text, "provider": _provider("moment", {"text": moment.text})}
    return when.run(
        activity, moment.time, moment.time, moment.outcome or None, moment.outcome in ("violated", "unknown")
    )


def _rollbacks(run: Run, when: _Timestamps) -> list[dict[str, Any]]:
    healing = run.meta.phases.get("healing")
    if healing is None:
        return []
    activity = {"type": "action", "name": "everything healed", "provider": _provider("heal", {})}
    return [when.run(activity, healing[0], healing[1], None, False)]


def _experiment(run: Run, activities: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    return {
        "version": "1.0.0",
        "title": run.meta.title,
        "description": f"{run.meta.scenario} in {run.meta.world}, seed {run.meta.seed}",
        "tags": ["capstan", run.meta.scenario],
        "method": [dict(activity["activity"]) for activity in activities],
        "rollbacks": [],
    }
