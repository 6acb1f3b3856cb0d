"""The gate, the chains and the forms of an answer, from answers that are written by hand."""

import re
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import jsonschema
import pytest
import yaml

from capstan.survival.application.options import Accepted, Options, Stated
from capstan.survival.application.request_kinds import Question
from capstan.survival.application.setup import Setup
from capstan.survival.application.staging import Stage
from capstan.survival.causes.kinds import CAUSES
from capstan.survival.causes.kinds.kind import Reading
from capstan.survival.command import settings
from capstan.survival.report import baseline
from capstan.survival.report.comparison import is_worse
from capstan.survival.report.entrances import UNCALLED, roles_of, threats_to
from capstan.survival.report.formats import json_data, junit, markdown, page, sarif, terminal
from capstan.survival.report.gate import gate_for
from capstan.survival.report.provenance import Provenance
from capstan.survival.report.result import Finding, Role, Survival
from capstan.survival.report.sentences import report_of
from capstan.survival.trials.cells import Cell, Incident
from capstan.survival.trials.faults import FAULTS
from capstan.survival.trials.harm import Harm
from capstan.survival.trials.parts import components
from cluster.base.errors import UsageError
from tests.capstan.survival.applications import apart, application, budget, deployment, obj, service

BLIP, BLOCKS = Harm("degraded", 4, 0.5, 1.0, 0.3), Harm(blocks="drain")


def down(seconds):
    return Harm("down", 100, 1.0, seconds, seconds)


def answer(*found, services=("web", "db"), before=None, roles=None, held=(), made=None, **options):
    """Each of `found` is a cause, a Service, a fault and a harm. `held` has the safeguards of each workload."""
    table, findings = {fault: dict.fromkeys(services, Cell(Harm())) for fault in FAULTS}, []
    for cause, name, fault, harm in found:
        table[fault][name] = Cell(harm)
        category, incident = CAUSES[cause].category, Incident(name, fault, "it strikes", harm, "a.yaml")
        facts = {"place": "app.yaml:3", "category": category, "services": (name,), "object": f"Deployment {name}"}
        facts |= {"id": f"{cause}/{name}", "full_id": f"{cause}/{name}.default"}
        facts["is_alone_on_purpose"] = cause == "single-instance"
        sentence = f"Deployment {name} has {CAUSES[cause].trait}."
        findings.append(Finding(cause, category == "flaw", sentence, "Mend it. " * 20, (incident,), name, **facts))
    roles = roles or {name: Role(f"{name}.default", "it is one") for name in services}
    survival = Survival(
        "sim", 10.0, False, dict.fromkeys(services, "GET /"), table, tuple(findings), {}, (), roles=roles
    )
    safeguards = {f"{name}.default": dict(held) for name in services}
    survival = replace(survival, safeguards=safeguards, provenance=made or Provenance())
    earlier = None if before is None else baseline.read(json_data.to_data(report_of(before)), "old.json")
    survival = replace(survival, threats=threats_to(roles, findings, "sim"))
    return replace(survival, gate=gate_for(survival, Options(**options), earlier))


def standings(survival):
    return {finding.id: standing.word for finding, standing in survival.standings}, survival.status


LONE_DB = ("single-instance", "db", "power", down(360))
HASTY_WEB = ("no-graceful-shutdown", "web", "delete", BLIP)


def test_what_the_baseline_knows_passes_and_a_new_flaw_fails_without_any_outage():
    before = answer(LONE_DB)
    assert (before.gate, before.status) == (None, 1)
    assert standings(answer(LONE_DB, before=before)) == ({"single-instance/db": "known"}, 0)
    now = answer(LONE_DB, HASTY_WEB, before=before)
    assert standings(now) == ({"single-instance/db": "known", "no-graceful-shutdown/web": "new"}, 1)
    assert [
        case.get("name") for case in ElementTree.fromstring(junit.render(report_of(now))).findall("*/*[failure]")
    ] == ["no-graceful-shutdown/web"]
    assert answer(LONE_DB, HASTY_WEB, before=before, fail_on="down").status == 0


def test_a_finding_that_has_grown_fails_and_one_that_has_gone_is_named():
    before = answer(("one-replica", "web", "delete", down(12)), LONE_DB)
    now = answer(("one-replica", "web", "delete", down(70)), before=before, held={"replicas": 0})
    assert standings(now) == ({"one-replica/web": "worse"}, 1)
    assert now.gate.mended == (before.findings[1].sentence,)
    assert [(change.service, change.fault) for change in now.gate.better] == [("db", "power")]


def test_a_new_finding_shows_the_harm_that_is_new():
    before = answer(("one-replica", "db", "power", down(360)))
    now = answer(LONE_DB, ("single-instance", "db", "rollout", down(13)))
    both = replace(now.findings[0], incidents=tuple(finding.incidents[0] for finding in now.findings))
    gate = gate_for(
        replace(now, findings=(both,)), Options(), baseline.read(json_data.to_data(report_of(before)), "old.json")
    )
    assert [(each.word, each.incident.fault) for each in gate.standings] == [("new", "rollout")]
    assert gate.mended == ()


def test_a_mend_that_uncovers_a_lesser_flaw_passes_but_its_reverse_fails():
    alone, two = answer(("one-replica", "web", "delete", down(14))), answer(HASTY_WEB)
    assert standings(answer(HASTY_WEB, before=alone)) == ({"no-graceful-shutdown/web": "uncovered"}, 0)
    assert answer(("one-replica", "web", "delete", down(14)), before=two).status == 1


@pytest.mark.parametrize(
    ("now", "before", "expected"),
    [
        (down(14), down(10), False),
        (down(10), Harm("degraded", 90, 1.0, 9.0, 9.0), False),
        (down(10), BLIP, True),
        (replace(down(20), recovered=False), down(400), True),
        (Harm("degraded", 60, 0.57, 54.0), Harm("degraded", 40, 0.4, 55.0), False),
        (Harm("degraded", 200, 0.5, 180.0), Harm("degraded", 30, 0.5, 30.0), True),
        (BLOCKS, BLIP, True),
    ],
)
def test_chance_is_not_worse(now, before, expected):
    assert is_worse(now, before) is expected


def test_an_accepted_risk_hides_no_other_finding_and_no_longer_outage():
    accepted = (Accepted("single-instance/db", "a cache", "survive.yaml:4", up_to=400.0),)
    assert standings(answer(LONE_DB, accepted=accepted)) == ({"single-instance/db": "accepted"}, 0)
    assert answer(LONE_DB, ("no-liveness-probe", "db", "hang", down(60)), accepted=accepted).status == 1
    assert answer(("single-instance", "db", "power", down(500)), accepted=accepted).status == 1


def test_a_pod_that_was_taken_for_a_singleton_stays_known_and_accepted_under_that_id():
    formerly, now = (("single-instance", "web", "power", down(360)), ("one-replica", "web", "power", down(360)))
    assert standings(answer(now, before=answer(formerly))) == ({"one-replica/web": "known"}, 0)
    statuses = [
        answer(now, accepted=(Accepted(id, "a", ""),)).status for id in ("single-instance/web", "single-instance")
    ]
    assert statuses == [0, 1], "the whole cause would accept every workload that shrinks to one pod"


def test_an_accepted_risk_that_has_gone_is_named_with_its_place_and_fails_nothing():
    survival = answer(HASTY_WEB, accepted=(Accepted("no-graceful-shutdown/wbe", "soon", "survive.yaml:4"),))
    (warning,) = report_of(survival).warnings
    assert re.match(r"survive.yaml:4: .* Remove the entry .* did you mean 'no-graceful-shutdown/web'", warning)
    assert survival.status == 0


def test_a_budget_that_blocks_every_drain_fails_only_if_flaws_do():
    blocking = ("blocking-budget", "web", "drain", BLOCKS)
    assert (answer(blocking).status, answer(blocking, fail_on="flaw").status) == (0, 1)


def test_a_budget_that_prevents_an_outage_by_blocking_the_drain_makes_nothing_better():
    before = answer(("no-disruption-budget", "web", "drain", down(23)))
    gate = answer(("blocking-budget", "web", "drain", BLOCKS), before=before).gate
    assert (gate.standings[0].fails, gate.better, gate.mended) == (True, (), ())


def wired(web=(), db="", **more):
    roles = {"web": Role("web.default", "a route", needs=web), "db": Role("db.default", db, db == UNCALLED)}
    return {"roles": roles | more, "services": (*roles, *more)}


@pytest.mark.parametrize(
    ("before", "now", "said"),
    [
        (wired(), wired(web=("db",)), "since web needs db."),
        (wired(), wired(db="a route"), "since db is one."),
        (wired(web=("db",)), wired(web=("db",), db="a route"), ""),
        (wired(web=("db",)), wired(db=UNCALLED), ""),
    ],
)
@pytest.mark.parametrize("accepted", [(), (Accepted("single-instance", "nothing calls it", "s:4", 400.0),)])
def test_a_known_outage_is_worse_if_it_newly_reaches_an_entrance(before, now, said, accepted):
    survival = answer(LONE_DB, before=answer(LONE_DB, **before), accepted=accepted, **now)
    assert survival.status == bool(said)
    assert report_of(survival).entries[0].gate.endswith(said)


def test_another_service_for_the_same_pods_makes_nothing_worse():
    now = answer(LONE_DB, **wired(stats=Role("stats.default")))
    (finding,) = now.findings
    incidents = (*finding.incidents, replace(finding.incidents[0], service="stats"))
    now = replace(now, findings=(replace(finding, incidents=incidents, services=("db", "stats")),))
    earlier = baseline.read(json_data.to_data(report_of(answer(LONE_DB, **wired()))), "old.json")
    assert [standing.word for standing in gate_for(now, Options(), earlier).standings] == ["known"]


def test_a_finding_is_not_mended_by_a_new_name_or_because_the_patch_that_showed_it_is_not_tried():
    data = json_data.to_data(report_of(answer(LONE_DB, HASTY_WEB)))
    data["findings"][0] |= {"id": "single-instance/old", "fullId": "single-instance/old.default"}
    data["findings"][1]["incidents"][0]["behind"] = ["one-replica"]
    gate = gate_for(answer(LONE_DB), Options(), baseline.read(data, "old.json"))
    assert (gate.standings[0].word, gate.mended) == ("uncovered", ())


@pytest.mark.parametrize("has_baseline", [False, True])
@pytest.mark.parametrize(
    "options",
    [{"fail_on": "flaw"}, {"fail_on": "down", "strict": True}, {"accepted": (Accepted("one-zone", "a", "", 1.0),)}],
)
def test_a_harm_that_shows_only_with_our_patches_never_fails_the_job(options, has_baseline):
    earlier = baseline.read(json_data.to_data(report_of(answer(held={"zoneSpread": 0}))), "old.json")
    now = answer(("one-zone", "web", "zone", down(360)))

    def fails(*behind):
        finding = replace(now.findings[0], incidents=(replace(now.findings[0].incidents[0], behind=behind),))
        survival = replace(now, findings=(finding,), threats=threats_to(now.roles, [finding], "sim"))
        return gate_for(survival, Options(**options), earlier if has_baseline else None).standings[0].fails

    assert (fails(), fails("web-one-replica.patch.yaml")) == (True, False)


CALLER = deployment(container={"env": [{"name": "DB", "value": "db:5432"}]}), service()


@pytest.mark.parametrize(
    ("objects", "said"),
    [
        (CALLER, ["Service db was removed, and Deployment web still names it."]),
        (
            (*CALLER, deployment("db", replicas=0), service("db")),
            ["Service db has no pods any more, and Deployment web still names it."],
        ),
        (
            (deployment("db", replicas=0), service("db", type="NodePort")),
            ["Service db has no pods any more, and it is open to the outside."],
        ),
        ((*CALLER, obj("v1", "Service", "db", spec={"type": "ExternalName", "externalName": "db.test"})), []),
        ((*CALLER, deployment("db"), service("db")), []),
        ((deployment(), service()), []),
    ],
)
def test_a_service_of_the_baseline_is_missed_only_if_something_still_leads_to_it(objects, said):
    reading, gone = Reading(application(*objects), Options()), CAUSES["service-is-gone"]
    assert [*gone.read(reading)] == []
    assert [each.account.sentence for each in gone.read(replace(reading, earlier=frozenset({"db.default"})))] == said


def test_an_entrance_is_judged_by_its_own_limit_and_not_cleared_of_what_was_not_asked():
    lenient = ("one-replica", "db", "power", replace(down(360), outcome="degraded"))
    survival = answer(lenient, **wired(web=("db",)))
    assert survival.threats == ()
    (threat,) = threats_to(survival.roles, survival.findings, "sim", {"web": 10.0, "db": 600.0})
    assert threat.chain == ("web", "db")
    survival = answer(roles={"web": Role("web.default", "a route", unasked=("cache",)), "db": Role("db.default")})
    assert "Nothing is known of cache" in report_of(survival).entrances[0]


def test_an_answer_of_the_first_release_is_a_baseline():
    data = json_data.to_data(report_of(answer(LONE_DB)))
    del data["roles"], data["findings"][0]["id"], data["findings"][0]["fullId"]
    survival = answer(LONE_DB)
    assert gate_for(survival, Options(), baseline.read(data, "old.json")).standings[0].word == "known"


@pytest.mark.parametrize(
    ("change", "said"),
    [
        ({"format": 2}, "has format 2.* use a newer Capstan"),
        ({"table": 3}, "it is no answer of `survive`"),
        ({"services": {"shop": ""}, "roles": {}}, "another application, with the Services shop"),
        ({"world": "proc"}, "made with --world proc"),
        ({"table": []}, "knows nothing of the fault kill"),
    ],
)
def test_a_baseline_that_does_not_fit_is_refused(change, said):
    with pytest.raises(UsageError, match=f"old.json: .*{said}") as raised:
        baseline.read(json_data.to_data(report_of(answer())) | change, "old.json").check_fits(
            application(deployment(), service()), "sim", ["kill"]
        )
    assert raised.value.status == 2


def test_thirty_services_with_every_cause_fit_on_one_screen():
    names = [f"service-with-a-long-name-{number}" for number in range(30)]
    found = [(cause, names[at % 30], [*FAULTS][at % 12], down(20 + at)) for at, cause in enumerate(CAUSES)]
    for before in (None, answer(*found[20:], LONE_DB, services=[*names, "db"])):
        survival = replace(answer(*found[:30], services=names, before=before), notes=("A long note. " * 30,) * 9)
        for width in (80, 120):
            lines = terminal.screen(
                report_of(survival), [("Page", "survive.html"), ("Mend", "git apply")], width
            ).splitlines()
            assert lines[0].startswith("DOWN" if before is None else "FAILS")
            assert len(lines) <= 60


def test_the_page_and_sarif_keep_the_users_text_as_text():
    hostile = "<script>[a](b)</script>"
    survival = answer(LONE_DB, HASTY_WEB, accepted=(Accepted("single-instance", hostile, "survive.yaml:4"),))
    survival = replace(survival, findings=tuple(replace(each, sentence=hostile) for each in survival.findings))
    assert "<script" not in page.render(report_of(survival)) + markdown.render(report_of(survival)).replace("\\<", "")
    (other,) = sarif.to_sarif(report_of(survival), sarif.Location)["runs"][0]["results"]
    assert other["ruleId"] == "no-graceful-shutdown", "GitHub would keep an accepted risk open"
    assert other["message"]["text"].startswith("<script>\\[a\\](b)")


# ── entrances and chains ─────────────────────────────────────────────────────────────────────────────────────


def roles(*objects, **options):
    app = application(*objects)
    return roles_of(Setup(app, Stage(6, ()), Options(**options), dict.fromkeys(app.services, Question("tcp", 80))))


@pytest.mark.parametrize(
    ("container", "is_named"),
    [
        ({"env": [{"name": "STORE", "value": "postgres://shop:secret@db/shop"}]}, True),
        ({"env": [{"name": "STORE", "value": "db-0.db.default.svc.cluster.local"}]}, True),
        ({"env": [{"name": "PGHOST", "value": "db"}]}, True),
        ({"args": ["--server", "db.default"]}, True),
        ({"envFrom": [{"configMapRef": {"name": "settings"}}]}, True),
        ({"env": [{"name": "TEAM", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": "team"}}}]}, False),
        ({"env": [{"name": "USER", "value": "db"}, {"name": "URL", "value": "https://db.example.com:443"}]}, False),
    ],
)
def test_a_call_is_read_only_from_where_a_host_stands(container, is_named):
    files = obj("v1", "ConfigMap", "settings", data={"app.conf": "upstream {\n  server db:5432;\n}", "team": "db"})
    found = roles(deployment(container=container), service(), deployment("db"), service("db"), files)
    assert (found["web"].needs, found["web"].ground) == (("db",) if is_named else (), "assumed")


def test_the_chain_that_takes_an_entrance_down_is_named_and_metrics_are_no_entrance():
    backend = {"service": {"name": "web", "port": {"number": 80}}}
    objects = [each for name in ("stats", "db", "api", "web") for each in (deployment(name), service(name))]
    objects[1] = service("stats", {"name": "metrics", "port": 80}, type="NodePort")
    objects.append(obj("networking.k8s.io/v1", "Ingress", "shop", spec={"defaultBackend": backend}))
    found = roles(*objects, services={"web": Stated(needs=("api",)), "api": Stated(needs=("db",))})
    assert [(name, role.rank) for name, role in found.items()] == [("web", 0), ("db", 1), ("api", 1), ("stats", 2)]
    survival = answer(
        ("one-replica", "db", "power", down(360)), ("one-replica", "stats", "kill", down(20)), services=found
    )
    survival = replace(survival, roles=found, threats=threats_to(found, survival.findings, "sim"))
    assert report_of(survival).threats == [
        "When it strikes, web is down for 6 min* (web -> api -> db). Deployment db has one pod."
    ]


def test_workloads_that_can_affect_each_other_stay_in_one_part():
    app = application(
        *(deployment("a"), deployment("b", labels={"app": "a", "canary": "yes"}), service("a")),
        *(deployment("c", pod=apart("kubernetes.io/hostname", "d")), deployment("d")),
        *(deployment("e"), budget("e"), service("e")),
    )
    assert ["".join(sorted(ref.name for ref in group)) for group in components(app)] == ["ab", "cd", "e"]


# ── survive.yaml ─────────────────────────────────────────────────────────────────────────────────────────────

WHOLE = """\
survive: 1
paths: [k8s]
cluster: {zones: 2}
startTime: 20s
workloads: {api: {startTime: 1m, secondReplica: true}, db: {secondReplica: false}}
services:
  web:
    entrance: true
    within: 30s
    request: {method: POST, status: 201, headers: {Host: shop.test, Authorization: Bearer sesame, X-Key: "${KEY}"}}
  stats: {skip: true}
judge: {command: [k6, run, load.js], within: 3m}
accepted:
- {finding: single-instance/db, reason: It is a cache., upTo: 7m}
"""


def test_the_file_fits_its_schema_and_its_token_leaves_the_request():
    jsonschema.validate(yaml.safe_load(WHOLE), settings.schema())
    read = settings.read(WHOLE, Path("shop/survive.yaml"))
    assert (read.given["paths"], read.given["zones"], read.start_times) == (("shop/k8s",), 2, {"": 20, "api": 60})
    assert (read.skipped, read.judge.within, read.accepted[0].up_to) == (("stats",), 180, 420)
    assert read.second_replicas == ("api",)
    request = read.services["web"].request
    assert request["secretHeaders"] == {"Authorization": "${SURVIVE_WEB_AUTHORIZATION}", "X-Key": "${KEY}"}
    assert (request["headers"], read.variables) == (
        {"Host": "shop.test"},
        {"SURVIVE_WEB_AUTHORIZATION": "Bearer sesame"},
    )
    assert "sesame" not in repr(read)


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        ("survive: 1", "survive: 2", ":1: it has the version 2.* use a newer Capstan"),
        ("entrance:", "entrence:", ":8: .*unknown field 'entrence'; did you mean 'entrance'"),
        ("accepted:", "acepted:", ":13: .*did you mean 'accepted'"),
        ("single-instance/", "single-instanse/", ":14: .*did you mean 'single-instance'"),
        (" reason: It is a cache.,", "", ":14: .*'reason' is missing"),
        ("7m", "long", ":14: .*write degraded, or a time"),
        ("Bearer sesame", '"Bearer\\nsesame"', ":10: .*'Authorization' with its value is no header"),
        ("method: POST", "send: PING", ":10: .*a request by TCP has no headers"),
    ],
)
def test_a_mistake_in_the_file_has_its_line_and_its_remedy(old, new, said):
    with pytest.raises(UsageError, match=f"survive.yaml{said}") as raised:
        settings.read(WHOLE.replace(old, new), Path("survive.yaml"))
    assert "sesame" not in str(raised.value)
