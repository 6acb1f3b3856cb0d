"""What the objects of the Python API show in a notebook. Clusters of processes are in proc/test_python_page.py."""

import pickle
from dataclasses import replace
from html.parser import HTMLParser
from pathlib import Path

import pytest

import capstan
from capstan.checkers.validity.gaps import Detail
from capstan.history.run import InjectedFault, Run
from capstan.report.diagrams.overview import overview_of
from capstan.report.diagrams.still_strip import MAX_LANES, strip_of
from capstan.survival.causes.evidence import Proof
from capstan.survival.report.result import Finding
from capstan.survival.trials.cells import Cell, Incident
from capstan.survival.trials.harm import Harm
from cluster.world.interface import HostStatus
from tests.capstan.report.diagrams.test_overview import many_services
from tests.capstan.report.test_page import EVIL, evil_finding, evil_run


class Shown(HTMLParser):
    """An object's HTML as `texts`. It fails on whatever could run, load, restyle the page, or clash with a copy."""

    def __init__(self, thing):
        super().__init__()
        self.texts, self._open = [], []
        self.feed(thing._repr_html_())
        assert self._open == []

    def handle_starttag(self, tag, attrs):
        assert tag in ("div", "span", "b", "table", "tr", "th", "td", "details", "summary")
        assert dict(attrs).keys() <= {"style", "title", "class", "role", "aria-label"}
        for name, _, value in (each.partition(":") for each in dict(attrs).get("style", "").split(";")):
            assert "url" not in value
            assert name != "color" or value == "inherit", "text has the theme's colour"
        self._open.append(tag)

    def handle_endtag(self, tag):
        assert self._open.pop() == tag

    def handle_data(self, data):
        self.texts += filter(None, [data.strip()])


def test_a_cluster_shows_its_hosts_and_faults_and_then_that_it_is_closed():
    with capstan.Cluster.simulated(masters=1, workers=2, seed=4) as cluster:
        assert "store-0 (leader)" in Shown(cluster.status()).texts
        faults = [cluster.pause("kubelet-1"), cluster.poweroff("master-0"), cluster.isolate("worker-0")]
        expected = {"kubelet-0", "kubelet-1 (paused)", "store-0 (down)", *(each.ids[0] for each in faults)}
        assert expected <= set(Shown(cluster).texts)
        assert "No member leads the store" in Shown(cluster.status()).texts
        assert "'kubelet-1': 'paused'" in repr(cluster.status())
        assert repr(cluster) == "<Cluster: 1 master, 2 workers, simulated with seed 4, up>"
    assert repr(cluster).endswith(", closed>")
    assert Shown(cluster).texts[0] == "closed"


def test_showing_a_simulated_cluster_changes_nothing_in_it():
    async def main(cluster, show):
        await cluster.isolate("worker-0", lasting=1)
        for _ in range(3):
            show(cluster)
            await cluster.sleep(1)
        return cluster.time(), cluster._running.context.world.digest()

    def digest(show):
        return capstan.AsyncCluster.simulate(lambda cluster: main(cluster, show), masters=1, workers=1)

    assert digest(Shown) == digest(lambda cluster: None)


@pytest.mark.slow
def test_a_federation_shows_all_clusters_and_a_member_only_itself():
    with capstan.Federation.simulated(members=["east"], workers=1) as federation:
        federation["east"].kill("kubelet-0")
        assert {"federation-manager-0", "east.kubelet-0 (down)"} <= set(Shown(federation).texts)
        assert [text for text in Shown(federation["east"]).texts if "master-" in text] == ["master-0"]
        assert repr(federation["east"]).startswith("<Cluster east: 1 master, 1 worker")
    assert repr(federation) == "<Federation: a hub with east, simulated with seed 0, closed>"
    assert Shown(federation).texts[0] == Shown(federation["east"]).texts[0] == "closed"


def test_a_large_cluster_names_only_its_troubled_machines():
    hosts = {f"kubelet-{n}": HostStatus(f"worker-{n}", "down" if n < 20 else "running", 1) for n in range(1000)}
    texts = Shown(capstan.Status(hosts, (), (), "", ())).texts
    assert texts[-5:] == [
        "kubelet-15 (down)",
        *("worker-16..worker-19", "4 hosts down"),
        *("worker-20..worker-999", "980 hosts running"),
    ]


def test_a_result_has_the_rows_of_the_reports_strip():
    run = many_services()
    rows, texts = overview_of(run).condensed(), Shown(capstan.Result("violated", "so", None, (), run)).texts
    assert {row.name for row in (*rows.workloads, *rows.gauges)} | {"VIOLATED", "none for 220.0 s"} <= set(texts)
    strip = strip_of(run)
    outage = strip.gauges[0].boxes[-1]
    assert (outage.colour, outage.left, outage.left + outage.width) == ("fail", pytest.approx(100 * 200 / 420), 100)
    assert min(box.left for box in strip.workloads[0].boxes if box.colour == "fail") == pytest.approx(47, abs=3)


def test_many_faults_share_a_few_lanes():
    strikes = tuple(InjectedFault(f"s{n}", "kill", "", "", n, n + 30.0) for n in range(50))
    lanes = strip_of(replace(many_services(), strikes=strikes)).lanes
    assert (len(lanes), sum(map(len, lanes))) == (MAX_LANES, 50)


def test_a_run_that_could_not_start_has_no_strip():
    run = Run(replace(many_services().meta, seconds=0.0, complete=False), "")
    assert Shown(capstan.Result("unknown", "no image", None, (), run)).texts[:3] == ["UNKNOWN", "many", "no image"]


def test_the_texts_of_a_result_stay_text():
    checks = (evil_finding(),)
    result = capstan.Result("violated", f"{EVIL}\u202e", Path(EVIL), checks, evil_run(), EVIL, (Detail("", EVIL),))
    assert any(r"\u202e" in text and "<" in text for text in Shown(result).texts)


def test_an_answer_of_survive_shows_its_table_and_its_causes():
    name, harm = '<img src="x">', Harm("down", 9, 1.0, 20.0, 20.0)
    incident = Incident(name, "kill", "a pod is killed", harm, name)
    finding = Finding("one", True, name, name, (incident,), place=name, patch=name, proof=Proof(True, incident, Harm()))
    table = {"kill": {name: Cell(harm)}, "drain": {name: Cell(Harm(blocks="drain"))}, "zone": {name: Cell()}}
    answer = capstan.Survival("sim", 10.0, False, {name: "GET /"}, table, (finding,), {}, (name,), folder=Path(name))
    assert {"DOWN", name, "down for 20 s", "blocks the drain", f"Patch: {name}"} <= set(Shown(answer).texts)
    assert repr(answer).startswith(f"<Survival down: {name} went down")
    assert pickle.loads(pickle.dumps(answer)) == answer
