"""Harms and the causes that lie in programs, from observations that are written by hand."""

import pytest

from capstan.history.run import Contact
from capstan.survival.application.model import Ref
from capstan.survival.application.options import Options, Stated
from capstan.survival.application.request_kinds import Question
from capstan.survival.application.setup import Setup
from capstan.survival.application.staging import stage_for
from capstan.survival.causes.diagnosis import Diagnosis
from capstan.survival.causes.evidence import severity
from capstan.survival.causes.kinds import CAUSES
from capstan.survival.causes.kinds.kind import Cause
from capstan.survival.causes.kinds.subject import Subject
from capstan.survival.patches.proofs import verdict
from capstan.survival.report.formats import terminal
from capstan.survival.report.harm_text import harm_text
from capstan.survival.report.result import Finding, Survival
from capstan.survival.report.sentences import report_of
from capstan.survival.report.sentences.verdict import headline
from capstan.survival.trials.cells import Cell, Incident
from capstan.survival.trials.harm import Harm, Yardstick, measure, stretches
from capstan.survival.trials.observation import Observation, PodLife, Request
from capstan.survival.trials.scenarios import Trial, trial_of
from tests.capstan.survival.applications import application, deployment, service


def requests(failure_at, seconds=40):
    """Returns ten a second. `failure_at` gives the kind of failure for each tenth of a second, or ""."""
    kinds = ((tick / 10, failure_at(tick)) for tick in range(10 * seconds))
    return [Request(due, due + (10 if kind == "timeout" else 0.001), kind) for due, kind in kinds]


def harm(failure_at, *, withheld=False, has_pods=False, **facts):
    seen = Observation(requests={"web": requests(failure_at)}, since=1.0, **facts)
    waits = stretches(seen, default_toleration=True)
    return harm_text(measure("web", seen, Yardstick(10.0, waits, withheld, has_pods)))


def between(first, last, kind="connection", every=1):
    return lambda tick: kind if first <= tick < last and tick % every == 0 else ""


def test_failures_before_the_fault_do_not_count():
    assert harm(between(0, 9)) == "unharmed"


def test_a_service_is_down_only_after_the_stated_time_without_an_answer():
    assert harm(between(10, 109)) == "degraded, 100% for 10 s"
    assert harm(between(10, 115)) == "down for 11 s"
    assert harm(between(10, 310, every=2)) == "degraded, 50% for 30 s"


def test_a_share_that_fails_for_good_is_down():
    assert harm(between(10, 400, every=2), given_up=frozenset({"web"})) == "down, 50% keep failing"


def test_shortened_waits_are_converted_to_those_of_kubernetes():
    lost = {"fast": True, "noticed": 3.0, "until": 30.0}
    assert harm(between(10, 185), **lost) == "down for 6 min"
    assert harm(between(10, 30), **lost) == "down for 50 s"
    assert harm(between(10, 30), has_pods=True, **lost) == "degraded, 100% for 50 s"
    assert harm(between(10, 185), has_pods=True, **lost) == "down for 5 min"
    assert harm(between(10, 30, every=2), **lost) == "degraded, 53% for 50 s"
    assert harm(between(100, 110), **lost) == "degraded, 100% for 1.0 s"
    assert harm(between(15, 80), **lost) == "down for 55 s"  # the fault took effect half a second late
    assert harm(between(15, 32), **lost) == "degraded, 100% for 50 s"


def test_prompt_errors_while_a_dependency_is_away_are_not_an_outage():
    away = {"withheld": True, "until": 14.0}
    assert harm(between(10, 140, "status"), **away) == "degraded, 100% for 13 s"
    assert harm(between(10, 140, "timeout"), **away) == "down for 13 s"
    assert harm(between(10, 260, "status"), **away) == "down for 12 s"


@pytest.mark.parametrize(
    ("cells", "strict", "status"),
    [
        ([Cell(Harm())], True, 0),
        ([Cell(Harm("degraded"))], False, 0),
        ([Cell(Harm("degraded"))], True, 1),
        ([Cell(Harm(blocks="drain"))], True, 1),
        ([Cell(Harm()), Cell(problem="no")], False, 2),
        ([Cell(Harm("degraded"), "no")], False, 2),
        ([Cell(Harm("down")), Cell(problem="no")], False, 1),
        ([], False, 2),
    ],
)
def test_the_status_is_zero_only_for_what_was_seen(cells, strict, status):
    table = {fault: {"web": cell} for fault, cell in zip(("kill", "hang"), cells, strict=False)}
    assert Survival("sim", 10.0, strict, {"web": ""}, table, (), {}, ()).status == status


WEB, DB = Ref("Deployment", "default", "web"), Ref("Deployment", "default", "db")


def causes_in_web(fault, failure_at, web=None, db=None, harm=Harm("down"), **facts):  # noqa: B008
    """Returns the causes when something happens to db, which web calls, with the patches for each."""
    probe = dict.fromkeys(("livenessProbe", "readinessProbe"), {"httpGet": {"path": "/health", "port": 80}})
    app = application(deployment(container=probe), deployment("db"), service(), service("db", clusterIP="None"))
    asked = dict.fromkeys(app.services, Question("http", 80, {"path": "/"}))
    setup = Setup(app, stage_for(app, Options("proc"), "a"), Options("proc"), asked, {WEB: frozenset({DB})})
    pods = (PodLife("default/web-1", WEB, 0.0, **(web or {})), PodLife("default/db-1", DB, 0.0, **(db or {})))
    answers = {"web": requests(failure_at), "db": requests(lambda _: "")}
    seen = Observation(requests=answers, pods=pods, since=1.0, until=14.0, **facts)
    found = Diagnosis(setup, Trial("t", fault, "", (DB,), {}), seen).causes(Ref("Service", "default", "web"), harm)
    mends = {cause.kind: CAUSES[cause.kind].mend(Subject(setup, cause.workload, cause.other)) for cause in found}
    for mend in mends.values():
        app.patched(mend.patches)  # it refuses a patch that makes an object invalid
    return {kind: len(mend.patches) for kind, mend in mends.items()}


def test_requests_that_hang_show_a_call_without_a_timeout():
    assert causes_in_web("away", between(10, 40, "timeout")) == {"call-without-timeout": 0}
    assert causes_in_web("away", between(10, 140, "status")) == {"needs-dependency": 0}


def test_a_restart_is_blamed_on_the_liveness_probe_only_if_the_kubelet_has_killed():
    failing = between(50, 140)
    assert causes_in_web("away", failing, {"restarts": [6.0], "killed": [5.0]}) == {"liveness-asks-dependency": 1}
    assert causes_in_web("away", failing, {"restarts": [6.0]}) == {"ends-without-dependency": 0}


@pytest.mark.parametrize(("until", "cause"), [(39.0, {"address-resolved-once": 0}), (3.0, {"no-reconnect": 0})])
def test_an_old_address_is_the_cause_only_while_it_is_dialled(until, cause):
    dialled = (Contact("default/web-1", "", "", "", "127.1.1.1:80", 2.0, until),)
    broken = {"given_up": frozenset({"web"}), "left_broken": frozenset({"web"}), "contacts": dialled}
    gone = {"ip": "127.1.1.1", "deleted": 1.0, "ended": 2.0}
    assert causes_in_web("rollout", between(20, 400, "status"), db=gone, **broken) == cause


def test_a_wait_that_ends_never_explains_a_service_that_stays_down():
    for_good = Harm("down", recovered=False)
    assert causes_in_web("away", between(10, 400, "status"), harm=for_good) == {"unexplained": 0}


def test_harm_without_a_known_cause_is_never_called_no_flaw():
    finding = Finding("unexplained", False, "Requests failed.", "", (), category="unexplained")
    survival = Survival("sim", 10.0, False, {"web": ""}, {"kill": {"web": Cell(Harm("down"))}}, (finding,), {}, ())
    assert headline(survival) == "web went down under the one fault tried. 1 unexplained failure was found."
    assert "1. No known cause:" in terminal.details(report_of(survival), str, str)


def test_harms_that_differ_by_milliseconds_are_ordered_by_name():
    lengths = {"web": 10.004, "api": 9.998, "worker": 12.0}
    incidents = [Incident(name, "upgrade", "", Harm("down", 9, 1.0, length), "") for name, length in lengths.items()]
    assert [each.service for each in sorted(incidents, key=severity)] == ["worker", "api", "web"]


@pytest.mark.parametrize(("services", "rows"), [(2, 2), (7, 1)])
def test_the_legend_says_when_a_row_shows_the_worst_of_several_services(services, rows):
    cells = {f"web-{number}": Cell(Harm("down", silence=20.0 - number)) for number in range(services)}
    table = report_of(Survival("sim", 10.0, False, dict.fromkeys(cells, ""), {"kill": cells}, (), {}, ())).table
    assert (len(table.alike), table.alike[0].cells["kill"]) == (rows, cells["web-0"])
    assert ("the worst of their times" in table.rows_legend) is (rows < services)


def test_the_worst_phase_of_a_timer_lengthens_an_outage_but_makes_none():
    seen = Observation(requests={"web": requests(between(10, 60))}, since=1.0)
    assert measure("web", seen, Yardstick(10.0, luck=6.0)).outcome == "down"
    assert measure("web", seen, Yardstick(10.0, has_pods=True, luck=6.0)).outcome == "degraded"


def test_computed_failures_are_an_outage_only_while_no_share_is_answered():
    def text(*shares):
        own = [Request(due, due, failure, seconds=seconds, share=share) for due, seconds, share, failure in shares]
        return harm_text(measure("web", Observation(requests={"web": own}, since=1.0), Yardstick(10.0)))

    assert text((0, 1, 1, "connection"), (1, 30, 1, "")) == "unharmed"
    assert text((0, 21, 0.1, ""), (0, 21, 0.9, "connection"), (21, 0, 1, "")) == "degraded, 90% for 20 s"
    assert text((0, 2, 1, ""), (2, 12, 1, "connection"), (14, 0, 1, "")) == "down for 12 s"


ALONE, PROBE, SHUTDOWN = (Cause(kind, WEB) for kind in ("one-replica", "no-readiness-probe", "no-graceful-shutdown"))
LONG, SHORT = Harm("degraded", 9, 1.0, 8.0), Harm("degraded", 9, 1.0, 7.0)


@pytest.mark.parametrize(
    ("cause", "after", "left", "helped"),
    [
        (ALONE, Harm(), [], True),
        (ALONE, Harm(), [ALONE], False),
        (ALONE, SHORT, [PROBE], False),
        (SHUTDOWN, SHORT, [PROBE], True),
        (SHUTDOWN, SHORT, [Cause("unexplained", WEB)], False),
        (SHUTDOWN, Harm("down"), [PROBE], False),
        (Cause("blocking-budget", WEB), Harm(blocks="drain"), [], False),
    ],
)
def test_a_patch_has_helped_only_if_its_cause_is_gone_and_the_harm_is_less(cause, after, left, helped):
    assert verdict(cause, LONG, after, left)[0] is helped


@pytest.mark.parametrize(("world", "keeping"), [("sim", [False]), ("proc", [False, True])])
def test_a_service_whose_clients_keep_connections_is_still_asked_on_new_ones(world, keeping):
    """One kept connection could stay with a pod that is not struck."""
    app, options = application(deployment(), service()), Options(world, services={"web": Stated(keeps_alive=True)})
    asked = dict.fromkeys(app.services, Question("http", 80, {"path": "/"}))
    setup = Setup(app, stage_for(app, options, "a"), options, asked)
    clients = [each["options"] for each in trial_of(setup, "delete", [WEB]).document["workloads"]]
    assert ["keepAlive" in each for each in clients] == keeping
    assert ("computed" in clients[0]) is (world == "sim")
