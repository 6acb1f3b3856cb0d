"""report.html: a run and its verdict as one page that loads nothing.

Texts and tables are HTML. The browser draws the diagrams from data in the page (`page_data`, `column_codec`), which
contains all operations of the run, and all its messages unless they are too many (`_excerpt`).
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, astuple, replace
from itertools import chain
from operator import add
from typing import Any

from capstan.checkers.checker import Verdict
from capstan.checkers.clients.requests import EXPIRED, interrupted, requests_of
from capstan.checkers.registry import grounds_of
from capstan.checkers.validity.gaps import Gap
from capstan.federation import report as federation_parts
from capstan.history.host_states import broken_rules, is_unfinished
from capstan.history.own_hosts import added_hosts_in, ended_tasks, has_only_added_hosts
from capstan.history.run import Run
from capstan.report import availability, latency, templates, traffic
from capstan.report.chains import chains_of
from capstan.report.controls import control_lines
from capstan.report.diagrams import column_codec, counterexample, failover_clocks, hosts, page_data, paths
from capstan.report.diagrams import fault_bands as faults
from capstan.report.diagrams.counterexample import Limits
from capstan.report.diagrams.excerpt import excerpt_of, without_routine
from capstan.report.diagrams.overview import overview_of
from capstan.report.diagrams.state_frames import state_frames
from capstan.report.explanation import Section, explain, violation_times
from capstan.report.explanation.scope import asks_application
from capstan.report.verdict import could_not_start, exposure, outcome_word, reason, runtime_text
from cluster.base.documents import reader
from cluster.base.documents.composer import Rules
from cluster.base.errors import UsageError
from cluster.base.wording import counted
from cluster.config import timers
from cluster.config.address_plan import LOOPBACK
from cluster.config.cluster_names import HUB, cluster_of, split

__all__ = ["render_report"]

SECTIONS = (
    ("verdict", "Verdict"),
    ("chain", "Causes"),
    ("why", "Why"),
    ("checks", "Checks"),
    ("counterexample", "Counter-examples"),
    ("clusters", "Clusters"),
    ("faults", "Faults"),
    ("operations", "Operations"),
    ("latency", "Latency"),
    ("sides", "Availability"),
    ("failover", "Failover"),
    ("messages", "Messages"),
    ("raft", "Raft"),
    ("spacetime", "Space-time"),
    ("state", "Cluster state"),
    ("run", "This run"),
    ("control-plane", "Capstan's control plane"),
)
"""The id and the name of each section that a page may have, in their order. An empty one is left out."""


def render_report(
    run: Run,
    verdict: Verdict,
    limits: Limits | None = None,
    *,
    around: float | None = None,
    body_of: page_data.BodyOf | None = None,
) -> str:
    """Returns the page. If a simulated run has more messages than the `limits` allow, it draws those `around` a time,
    or else those closest to violations and faults. With `body_of`, the details of a message have its body."""
    return "".join(report_in_pieces(run, verdict, limits, around, body_of))


def report_in_pieces(
    run: Run,
    verdict: Verdict,
    limits: Limits | None = None,
    around: float | None = None,
    body_of: page_data.BodyOf | None = None,
) -> Iterator[str]:
    """Returns the page in pieces, because a long run's page takes several times its size as one text."""
    run, verdict, limits = run.for_showing(), downgrade_incomplete(run, verdict), limits or Limits()
    bands, explanation = faults.fault_bands(run), explain(run, verdict)
    if around is None:
        excerpt = excerpt_of(run, limits.messages, _troubles(run, verdict, explanation), [b.since for b in bands])
    else:
        excerpt = excerpt_of(run, limits.messages, [around])
    overview = overview_of(run)
    shown = without_routine(run, excerpt.periods)
    timelines = hosts.host_timelines(shown, _peers={host for link in excerpt.traffic.links for host in link})
    plots = latency.series(run.operations, run.meta.seconds)
    header, tables = page_data.build_page_data(shown, excerpt.drawn, timelines, bands, plots, body_of)
    del shown  # the parts of a long run's page are large, so each gives its memory to the next
    drawn = _counterexample_drawings(run, verdict, limits)
    header["states"] = state_frames(run)
    showing = set(header["states"]["hosts"])
    header["opens"] = _opening_time(run, explanation, bands) if around is None else around
    if excerpt.periods:
        edges = [0.0, *chain.from_iterable(excerpt.periods), run.meta.seconds]
        header["omitted"] = [gap for gap in zip(edges[::2], edges[1::2], strict=True) if gap[0] < gap[1]]
    header["overview"] = (few := overview.condensed()).data()
    if few.rows < overview.rows:
        header["wholeOverview"] = overview.data()
    federation = federation_parts.history_of(run) if run.members else None
    if federation:
        header["federation"] = federation.data()
    chains = chains_of(run, verdict, limits.chains)
    header["chains"] = asdict(chains)
    data = column_codec.pack_in_pieces(header, tables)
    del header, tables
    values: dict[str, Any] = {
        **_verdict_and_facts(run, verdict),
        "overview": overview,
        "federation": federation,
        "chains": chains,
        "explanation": explanation,
        "kept_logs": len(run.logs),
        "drawn": drawn,
        "moments": grounds_of(run, verdict.results).run.moments,
        "text": run.masked_scenario or run.scenario,
        "operations": run.operations,
        "errors": Counter(
            r.error if r.error == EXPIRED else page_data.explain_error(r.operation)
            for r in requests_of(run.operations, interrupted(run))
            if r.error
        ).most_common(10),
        "bands": bands,
        "paths": paths.hit_paths(run),
        "plots": plots,
        "overall": latency.overall(run.operations),
        "ledger": availability.availability_rows(run),
        "clocks": [layout_failover(clock) for clock in failover_clocks.node_failovers(run, excerpt.renewals)],
        "traffic": _traffic(excerpt.traffic, timelines, bool(federation)),
        "members": [host for host in timelines if host.member and (host.roles or host.life)],
        "hosts": len(timelines),
        "rules": _own_rules(timelines),
        "roles": any(host.roles for host in timelines),
        "log_terms": any(host.log_terms for host in timelines if host.name not in showing),
        "logs": any(host.logs for host in timelines),
        "terms": hosts.leaders_by_term(timelines),
        "records": len(run.records),
        "sent": excerpt.traffic.total.sent,
        "excerpt": excerpt,
        "count": len(run.operations),
        "data": data,
        "script": templates.script(*templates.SCRIPTS),
        "css": templates.style(),
    }
    return templates.render_in_pieces("page.html.j2", values | {"sections": _sections(run, values)})


def _verdict_and_facts(run: Run, verdict: Verdict) -> dict[str, Any]:
    """Returns the page's values for the verdict and for the run's description.

    The page of an application `folds` away all that is about Capstan's control plane, lest it be taken for the
    application's own."""
    judged = {verdict.about, *(result.finding.about for result in verdict.results)}
    folds = verdict.about != "store" and "application" in judged if verdict.about else asks_application(run)
    facts = [*run_facts(run), *([("Runtime", runtime_text(verdict))] if verdict.runtime else [])]
    own_facts = [fact for fact in facts if folds and fact[0] == "Engine"]
    return {
        "word": outcome_word(verdict),
        "unfinished": is_unfinished(run) and not could_not_start(verdict),
        "meta": run.meta,
        "outcome": verdict.outcome,
        "reason": reason(verdict),
        "subject": verdict.subject,
        "ended_tasks": ended_tasks(run),
        "at_risk": exposure(verdict),
        "places": verdict.places.sentences if verdict.places else (),
        "controls": control_lines(verdict),
        "control_folders": sorted({each.folder for result in verdict.controls for each in result.runs} - {""}),
        "caveats": verdict.caveats,
        "teaches": scenario_description(run),
        "facts": [fact for fact in facts if fact not in own_facts],
        "own_facts": own_facts,
        "folds": folds,
        "only_added": has_only_added_hosts(run.meta),
        "judged": verdict.results,
    }


def _own_rules(timelines: Sequence[hosts.HostTimeline]) -> list[str]:
    """Returns the rules by which the user's hosts have decided. Sentences have them in backticks."""
    return sorted({rule for host in timelines for _, _, rule in host.decisions})


def _sections(run: Run, values: Mapping[str, Any]) -> dict[str, str]:
    """Returns the names of the sections that have something to show and are not folded away, by id."""
    of_control_plane = {"messages": values["sent"], "raft": values["members"], "spacetime": values["hosts"]}
    content = {
        "chain": values["chains"].main or values["chains"].others,
        "why": values["explanation"],
        "checks": values["judged"] or values["moments"],
        "counterexample": values["drawn"],
        "clusters": values["federation"],
        "faults": values["bands"],
        "operations": run.operations,
        "latency": run.operations,
        "sides": values["ledger"],
        "failover": values["clocks"],
        **(dict.fromkeys(of_control_plane) if values["folds"] else of_control_plane),
        "state": values["hosts"] or run.events,
        "control-plane": values["folds"],
    }
    names = dict(SECTIONS) | ({"why": "What went wrong"} if values["outcome"] == "holds" else {})
    return {id: name for id, name in names.items() if content.get(id, True)}


def _troubles(run: Run, verdict: Verdict, explanation: Sequence[Section]) -> list[float]:
    """Returns the times of violations and outages."""
    times = [time for section in explanation for time in (section.since, section.until)]
    times += [moment.time for moment in run.moments if moment.outcome == "violated"]
    return times + violation_times(run, verdict)


def _opening_time(run: Run, explanation: Sequence[Section], bands: Sequence[faults.Band]) -> float:
    """Returns the time that the map shows first. At 0 s no machine has booted yet."""
    if rules := broken_rules(run):
        return rules[0].time
    if explanation:
        return (explanation[0].since + explanation[0].until) / 2
    if bands:
        return (bands[0].since + bands[0].until) / 2
    return run.meta.phases.get("timeline", (0.0, run.meta.seconds))[1]


def downgrade_incomplete(run: Run, verdict: Verdict) -> Verdict:
    """The verdict, but "unknown" instead of "holds" for a run that did not finish."""
    if not is_unfinished(run) or verdict.outcome != "holds":
        return verdict
    why = run.meta.problem or "it was interrupted, or is still running"
    gap = Gap("end", f"the run did not finish: {why}")
    return replace(verdict, outcome="unknown", reason=gap.why, gaps=(gap,))


def scenario_description(run: Run) -> str:
    """The field `teaches` of the scenario file; "" if it has none or is not YAML."""
    try:
        data = reader.load(run.masked_scenario or run.scenario, "scenario", Rules(as_written=True))
    except UsageError:
        return ""
    return str(data.get("teaches") or "").strip() if isinstance(data, Mapping) else ""


def run_facts(run: Run) -> list[tuple[str, str]]:
    """(name, value) of what describes the run, without empty values."""
    meta = run.meta
    steps = [f"{name} {since:.1f} to {until:.1f} s" for name, (since, until) in meta.phases.items()]
    found = [
        ("Scenario", meta.scenario),
        ("World", {"sim": "sim (virtual time)", "proc": "proc (real processes)"}.get(meta.world, meta.world)),
        ("Seed", str(meta.seed)),
        ("Engine", meta.engine),
        *([("Kubernetes' programs", ", ".join(dict.fromkeys(meta.programs.values())))] if meta.programs else []),
        ("Timing", ", ".join([meta.profile, *timers.as_words(meta.timers)])),
        ("Pod network", meta.pod_network if meta.runtime or meta.pod_network != LOOPBACK else ""),
        ("Duration", f"{meta.seconds:.3f} s"),
        *(_clusters(run) if run.members else [("Machines", _machines(run))]),
        ("Your hosts", _added_hosts(run)),
        ("Operations", f"{len(run.operations):,}"),
        ("Phases", ", ".join(steps)),
    ]
    lacking = ("Engine", "Timing", "Pod network", "Operations") if has_only_added_hosts(meta) else ()
    return [(name, value) for name, value in found if value and name not in lacking]


def _added_hosts(run: Run) -> str:
    kinds = Counter(host.rpartition("-")[0] for host in added_hosts_in(run.meta))
    return ", ".join(f"{count} of kind {kind}" for kind, count in kinds.items())


def _clusters(run: Run) -> list[tuple[str, str]]:
    federation = run.meta.federation
    modes = {name: "pull" if member.get("pull") else "push" for name, member in federation["members"].items()}
    members = [(f"Member {name}", f"{mode}, {_machines(run, name)}") for name, mode in modes.items()]
    return [("Hub", _machines(run)), *members, ("Failover of members", "on" if federation.get("failover") else "off")]


def _machines(run: Run, cluster: str = HUB) -> str:
    """Those of the cluster by role; the one that only has the run's clients and observer is none of them."""
    own = {split(machine)[1] for machine in run.meta.machines.values() if cluster_of(machine) == cluster}
    roles = Counter(machine.rpartition("-")[0] for machine in own)
    return ", ".join(counted(roles[role], role) for role in ("master", "worker") if roles[role])


def _counterexample_drawings(run: Run, verdict: Verdict, limits: Limits) -> dict[int, Sequence[Any]]:
    """Diagrams by number of the check, for checks that are violated or unknown."""
    found: dict[int, Sequence[Any]] = {}
    for number, judged in enumerate(verdict.results):
        if judged.finding.outcome != "ok" and (drawings := counterexample.drawings(judged.finding, run, limits)):
            found[number] = drawings
    return found


def layout_failover(clock: failover_clocks.NodeFailover) -> dict[str, Any]:
    """A failover with the positions of its steps in the diagram."""
    left, right = 130.0, 610.0
    latest = max([step.predicted[1] for step in clock.steps] + [step.seconds or 0.0 for step in clock.steps])
    marks = templates.ticks(latest)

    def x(time: float) -> float:
        return round(left + (right - left) * max(0.0, time) / marks[-1], 1)

    rows = [
        {
            "step": step,
            "comparison": "not due" if step.name in clock.not_due else failover_clocks.compare_to_prediction(step),
            "from": x(step.predicted[0]),
            "to": x(step.predicted[1]),
            "at": None if step.seconds is None else x(step.seconds),
        }
        for step in clock.steps
    ]
    off = [
        f"{s.name} {row['comparison']}"
        for s, row in zip(clock.steps, rows, strict=True)
        if row["comparison"] not in ("as predicted", "not due")
    ]
    return {"clock": clock, "off": off, "rows": rows, "ticks": [(x(mark), f"{mark:g} s") for mark in marks]}


def _traffic(found: traffic.Traffic, timelines: Sequence[hosts.HostTimeline], federated: bool) -> dict[str, Any]:
    """The rows of the tables, most messages first."""
    members = {host.name for host in timelines if host.member}
    links = {f"{src} to {dst}": count for (src, dst), count in found.links.items()}
    clusters: dict[str, traffic.Count] = {}
    for (src, dst), count in found.links.items() if federated else ():
        a, b = cluster_of(src), cluster_of(dst)
        name = f"within {a}" if a == b else f"{a} to {b}"
        clusters[name] = traffic.Count(
            *map(add, astuple(clusters.get(name, traffic.Count())), astuple(count), strict=False)
        )
    return {
        "clusters": traffic.ranked(clusters),
        "total": found.total,
        "answered": found.answered,
        "between": sum(c.sent for (src, dst), c in found.links.items() if src in members and dst in members),
        "families": traffic.ranked(found.families),
        "kinds": traffic.ranked(found.kinds),
        "links": traffic.ranked(links),
        "why": found.why.most_common(),
    }
