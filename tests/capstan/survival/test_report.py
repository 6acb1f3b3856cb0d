"""What an answer leads with, what it counts, and which calls it takes for needs."""

import base64
import random
import re
from dataclasses import replace
from itertools import combinations

import pytest

from capstan.survival.causes.kinds import CAUSES
from capstan.survival.report.formats import markdown, page, service_map, terminal
from capstan.survival.report.ranking import ranked
from capstan.survival.report.result import Role
from capstan.survival.report.sentences import report_of
from capstan.survival.report.sentences.verdict import headline
from capstan.survival.trials.cells import Cell
from capstan.survival.trials.faults import FAULTS
from capstan.survival.trials.harm import Harm
from tests.capstan.survival.applications import assert_headline_agrees_with_table, deployment, obj, service
from tests.capstan.survival.test_gate import BLIP, BLOCKS, HASTY_WEB, LONE_DB, answer, down, roles, wired

LOST_NODE = ("node-timeout", "web", "power", Harm("degraded", 200, 0.5, 55.0))
SHOP = wired(web=("db",), batch=Role("batch.default"), stats=Role("stats.default", is_minor=True))


def test_the_order_is_by_what_an_entrance_loses_and_what_cannot_be_mended_is_last():
    expected = [
        ("blocking-budget", "stats", "drain", BLOCKS),
        ("recreate", "web", "rollout", down(12)),
        ("one-zone", "db", "zone", down(360)),
        ("no-liveness-probe", "web", "hang", down(900)),
        HASTY_WEB,
        ("long-initial-delay", "db", "drain", down(130)),
        ("one-replica", "batch", "power", down(360)),
        ("one-replica", "stats", "delete", down(900)),
        LONE_DB,
        LOST_NODE,
    ]
    survival = answer(*expected, **SHOP)
    assert ranked(reversed(survival.findings), survival.roles) == survival.findings


def test_what_is_alone_on_purpose_or_vendored_takes_one_line_and_no_flaw_has_no_number():
    survival = answer(("one-replica", "batch", "kill", down(20)), LONE_DB, LOST_NODE, HASTY_WEB, **SHOP)
    vendored, *others = survival.findings
    text = terminal.screen(report_of(replace(survival, findings=(replace(vendored, is_vendored=True), *others))), [])
    assert re.findall(r"^\d\. .*", text, re.M) == [f"1. Flaw: {others[-1].sentence}"]
    assert "\nWithout a patch: db has one pod, probably on purpose. batch is a vendored controller.\n" in text


@pytest.mark.parametrize("has_baseline", [False, True])
@pytest.mark.parametrize("sample", range(4))
def test_the_counts_of_the_verdict_are_those_of_the_list_in_every_format(sample, has_baseline):
    draw, found = random.Random(sample), []
    for cause, fault in zip(draw.sample(sorted(CAUSES), 9), FAULTS, strict=False):
        found += [(cause, name, fault, draw.choice([BLIP, down(60)])) for name in draw.sample(SHOP["services"], 2)]
    report = report_of(answer(*found, before=answer(*found[:7], **SHOP) if has_baseline else None, **SHOP))
    total = sum(map(int, re.findall(r"(\d+) (?:flaw|risk|unexplained|finding)", report.verdict)))
    numbers = [str(number + 1) for number in range(total)]
    assert numbers
    for text in (terminal.details(report, str, str), markdown.render(report)):
        assert re.findall(r"^(\d+)\. (?!No flaw)", text, re.M) == numbers
    assert re.findall(r'class="number">(\d+)', page.render(report)) == numbers
    screen = terminal.screen(report, [])
    assert len(re.findall(r"^\d+\. ", screen, re.M)) + sum(map(int, re.findall(r"(\d+) more cause", screen))) == total


@pytest.mark.parametrize(
    ("found", "needs", "said", "status"),
    [
        ([LONE_DB], (), "No entrance was harmed, but db went down under 1 of the 12 faults tried. No flaw", 1),
        ([LONE_DB, HASTY_WEB], (), "No entrance went down, but db went down", 1),
        ([LONE_DB], ("db",), "db went down under 1 of the 12 faults tried. No flaw", 1),
        ([("recreate", "db", "rollout", BLIP)], ("db",), "No Service went down, but db lost requests", 0),
        ([("attached-volume", "web", "rollout", Harm(blocks="rollout"))], (), "A rollout of web never ends.", 0),
    ],
)
def test_the_headline_says_what_the_entrances_lose(found, needs, said, status):
    survival = answer(*found, **wired(web=needs))
    assert said in headline(survival)
    assert survival.status == status


@pytest.mark.parametrize("harm", [BLIP, BLOCKS, down(60)])
@pytest.mark.parametrize("harmed", [names for size in range(4) for names in combinations(SHOP["services"], size)])
def test_the_headline_agrees_with_the_table_whichever_services_are_harmed(harmed, harm):
    assert_headline_agrees_with_table(answer(*(("one-replica", name, "drain", harm) for name in harmed), **SHOP))


def test_an_entrance_with_an_unknown_cell_is_not_called_unharmed():
    survival = answer(LONE_DB, **wired())
    survival.table["kill"]["web"] = Cell(problem="it took too long")
    assert headline(survival) == "db went down under 1 of the 12 faults tried."


def test_the_first_mend_comes_before_the_map_and_the_table():
    report = report_of(answer(LONE_DB, HASTY_WEB, **SHOP))
    html, screen = page.render(report), terminal.screen(report, [])
    assert html.index("<dt>Mend") < html.index('id="services"') < html.index('id="table"')
    assert screen.index("Mend:") < screen.index("These runs")


def test_the_map_calls_no_service_unknown_that_no_fault_has_concerned():
    survival = replace(answer(), table={"upgrade": {"web": Cell(Harm()), "db": Cell()}})
    assert [box.note for box in service_map.map_of(survival).apart] == ["unharmed", "not struck"]


def program(name, image="example/app", pod=None, **variables):
    env = [{"name": key, "value": value} for key, value in variables.items()]
    return deployment(name, container={"image": image, "env": env}, pod=pod), service(name)


@pytest.mark.parametrize(
    ("variable", "image", "is_needed"),
    [
        ("OTHER_URL", "prom/prometheus:v3", False),
        ("OTHER_URL", "otel/opentelemetry-collector-contrib", False),
        ("OTEL_EXPORTER_OTLP_ENDPOINT", "example/own", False),
        ("LOG_SERVER", "example/own", False),
        ("CATALOG_URL", "example/own", True),
        ("LOGIN_URL", "example/own", True),
        ("OTHER_URL", "pgvector/pgvector", True),
        ("OTHER_URL", "temporalio/temporal", True),
    ],
)
def test_metrics_traces_and_logs_are_no_need(variable, image, is_needed):
    found = roles(*program("web", **{variable: "http://other:80"}), *program("other", image))
    assert found["web"].needs == (("other",) if is_needed else ())


def test_a_scrape_target_is_no_need_and_stays_an_entrance_while_a_dashboard_needs_its_store():
    text = "scrape_configs:\n- static_configs:\n\n  - targets: [web:80]\nstore: db:80\n"
    mounted = {"volumes": [{"name": "etc", "configMap": {"name": "etc"}}]}
    found = roles(
        *(*program("web"), *program("db"), *program("agent", pod=mounted)),
        *program("series", "prom/prometheus", TARGET="web:80"),
        *program("boards", "grafana/grafana", PROMETHEUS_URL="http://series"),
        obj("v1", "ConfigMap", "etc", data={"agent.yaml": text}),
    )
    assert {name: role.needs for name, role in found.items() if role.needs} == {"agent": ("db",), "boards": ("series",)}
    assert [name for name, role in found.items() if role.entrance] == ["web", "agent"]


def test_a_sidecar_for_logs_does_not_make_a_database_monitoring():
    db, front = program("db", "postgres")
    db["spec"]["template"]["spec"]["containers"].insert(0, {"name": "logs", "image": "fluent/fluent-bit"})
    assert roles(*program("web", PGHOST="db"), db, front)["web"].needs == ("db",)


def test_all_that_an_entrance_goes_down_with_shares_a_sentence_whatever_the_causes():
    hosts = {"LOG_LEVEL": b"", "POSTGRES_HOST": b"db", "REDIS_URL": b"redis://:pw@cache:6379"}
    secret = obj("v1", "Secret", "env", data={key: base64.b64encode(value).decode() for key, value in hosts.items()})
    web = deployment(container={"envFrom": [{"secretRef": {"name": "env"}}]})
    found = roles(web, service(), secret, *program("db", "pgvector"), *program("cache"))
    survival = answer(LONE_DB, ("no-liveness-probe", "cache", "hang", down(60)), services=found, roles=found)
    said = "The entrance web needs db and cache, so requests can fail there while any of them is down*."
    assert report_of(survival).entrances == [said]
