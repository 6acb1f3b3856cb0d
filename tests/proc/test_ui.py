"""The live page on a real cluster, in a headless Chromium; and its guards."""

import asyncio
import http.client
import http.server
import json
import re
import signal
import threading
from contextlib import closing, contextmanager
from importlib import resources
from urllib.parse import urlsplit

import aiohttp
import pytest

import capstan
from capstan.gym import state as gym
from capstan.gym.round import Round
from capstan.scenario import files
from capstan.ui.guards import TOKEN_HEADER
from capstan.ui.operations import Operations
from cluster.proc.layout import Layout
from tests.capstan.ui.test_survival import write_answer
from tests.cluster.own_hosts import programs
from tests.proc.browser import Browser
from tests.proc.harness import PATIENCE, Shell, running, until

pytestmark = pytest.mark.proc

CUT = {"entry": {"partition": ["master-0", "master-1"], "for": "1h"}}
PAUSE = {"entry": {"pause": "proxy-0", "for": "1h"}}
MARKUP = "<img src=x onerror=alert(1)>\"'</div>\u202eשלום"
LONG = ".".join(["w" * 63] * 4)[:253]
LAPTOP = 1366, 680
AXE = "axe.run({resultTypes: ['violations']}).then((r) => r.violations.map((v) => [v.id, v.nodes[0].html]))"


class Served:
    """The command `ui`."""

    def __init__(self, shell, process):
        self.shell, self.process, self.control = shell, process, shell.control
        first = urlsplit(self.next_address())
        self.host, self.used_code, self.token = first.netloc, first.fragment, ""
        self.token = json.loads(self.request("/session", {"token": first.fragment})[1])["token"]

    def next_address(self):
        return self.process.stdout.readline().split()[-1]

    def request(self, path, body=None, method="POST", **headers):
        headers = {"Content-Type": "application/json", TOKEN_HEADER: self.token, **headers}
        with closing(http.client.HTTPConnection(self.host, timeout=PATIENCE)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            answer = connection.getresponse()
            return answer.status, answer.read().decode(), answer.headers

    def ask(self, operation, **body):
        return json.loads(self.request(f"/api/{operation}", body)[1])

    def do(self, operation, **body):
        """Again if it fails: on a loaded machine the store may be electing."""
        until(lambda: self.ask("clusters") and "result" in self.ask(operation, **body))

    def broken(self):
        status = self.control("status")
        stopped = [name for name, host in status["hosts"].items() if host["state"] != "running"]
        return [(*rule["src"], *rule["dst"]) for rule in status["rules"]] + stopped

    def is_connected(self):
        return any(str(self.process.pid) in seat.split("-") for seat in self.control("status")["seats"])

    def wait_left(self):
        until(lambda: not self.is_connected())


class Tab(Browser):
    def sees(self, selector, text=""):
        element = f"document.querySelector({json.dumps(selector)})"
        try:
            self.until(f"{element}.textContent.includes({json.dumps(text)})")
        except AssertionError as error:
            error.add_note(f"It shows: {self.ask(f'{element}?.textContent')}")
            raise

    def press(self, selector):
        """Found and clicked in one step: the page may change at any time."""
        self.until(f"!document.querySelector({json.dumps(selector + ':enabled')}).click()")
        self.settle()

    def out_of_sight(self, selector):
        """Returns the texts of those elements that the window's lower edge or the footer hides, without scrolling."""
        self.settle()
        edge = self.ask("document.querySelector('footer').getBoundingClientRect().top")
        place = "(node) => [node.textContent, node.getBoundingClientRect().bottom + scrollY]"
        found = self.ask(f"[...document.querySelectorAll({json.dumps(selector)})].map({place})")
        assert found, selector
        return [text for text, bottom in found if bottom > edge]

    def tab_to(self, selector):
        for _ in range(40):
            if self.ask(f"document.activeElement.matches({json.dumps(selector)})"):
                return
            self.key("Tab")
        raise AssertionError(f"the key Tab does not reach {selector}")


@contextmanager
def serving(shell, *options):
    with shell.start("ui", "--no-open", *options) as process:
        yield Served(shell, process)
        process.send_signal(signal.SIGTERM)
        done = process.wait()
    assert done.status == 0, done.error
    error = re.sub(r"note: the cluster repeats its past.*\n", "", done.error)  # only a slow machine prints these
    assert re.fullmatch(r"the live page has ended\n'[\w-]+' in .* still runs; `.* down.*` stops it\n", error)


@pytest.fixture(scope="module")
def ui(tmp_path_factory):
    options = ("--masters", "3", "--zones", "a")
    with running(tmp_path_factory.mktemp("ui"), *options, name="cli") as shell, serving(shell) as served:
        yield served


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    with Tab(tmp_path_factory.mktemp("profile"), PATIENCE) as found:
        yield found


@pytest.fixture
def tab(browser, ui):
    browser.size(1280, 900)
    browser.send("Emulation.setEmulatedMedia", features=[{"name": "prefers-reduced-motion", "value": "reduce"}])
    if browser.ask("location.host") != ui.host:
        browser.open(ui.next_address(), "document.querySelector('.map-machine')")
    browser.press("#now")
    browser.press("#view-cluster")
    yield browser
    ui.ask("heal")
    ui.ask("forget")
    assert browser.errors == []
    assert [url for url in browser.requests if not url.startswith(f"http://{ui.host}/")] == []


@pytest.mark.soak
def test_cut_the_leader_off_and_leave_with_a_scenario(tab, ui):
    tab.sees(".lasting")
    tab.type(".lasting", "1h")
    tab.press("#cut-leader")
    tab.sees("#notice", "strike 'isolate: master-")
    ((machine, *_),) = ui.broken()
    tab.sees("#headline", f"{machine} is cut off. store-")
    tab.sees(f".map-machine.is-leader.side-ok:not([data-name={machine}])")
    tab.sees("#events .tag-election")
    tab.sees("#sides .tone-ok .count-ok")
    tab.sees("#sides .tone-fail .count-fail")
    tab.sees("#sides .tone-fail .count-unknown")  # stale reads
    tab.until("new Set([...document.querySelectorAll('#store .commit-index')].map((c) => c.textContent)).size > 1")
    tab.press("#heal-all")
    tab.sees("#last-cut", "Minority: 1 of 3")
    assert ui.broken() == []
    tab.press("#clients")
    tab.press("#last-cut button")
    tab.sees(".map-link.is-fail", "cut")
    tab.press("#now")
    tab.press("#keep")
    tab.sees("#judged", "judges Capstan itself, and not your application")
    tab.press("#fitting [aria-label='Add one-leader-per-term']")
    tab.sees("#chosen", "at most one leader is elected in a term")
    tab.until("!document.querySelector('#fitting').textContent.includes('one-leader-per-term')")
    (ui.shell.folder / "my-scenario.yaml").write_text("mine")
    tab.press("#save")
    tab.sees("#notice", "my-scenario-2.yaml")
    (step,) = files.load(ui.shell.folder / "my-scenario-2.yaml").timeline
    assert step.action == "isolate"
    assert 0 < step.lasting < 3600
    tab.press(".run-sim")
    tab.sees(".outcome", "holds")
    tab.sees(".results", "linearizable: ok")
    tab.sees("#shipped", "Applications and their traffic")
    status, _, headers = ui.request(tab.ask("document.querySelector('#runs a').pathname"), method="GET")
    assert (status, "sandbox" in headers["Content-Security-Policy"]) == (200, True)
    tab.press(".replay")
    tab.sees(".headline", "goes on differently")
    tab.press("[data-name=worker-0]")
    tab.sees("#why .chain-command", "why node/worker-0 --run")
    tab.type("dialog .lasting", "5s")
    tab.press("#poweroff")
    tab.sees("#futures", "The same until")
    tab.sees("#events", "power off worker-0")
    assert ui.broken() == []


def test_a_link_is_cut_by_mouse_and_by_keyboard(tab, ui):
    ui.ask("clients", on=False)
    tab.ask("document.querySelector('.headline').style.height = '120px'")  # its text may change under the pointer
    tab.click_on("[data-name='master-0 master-1']")
    tab.type("dialog .lasting", "1h")
    tab.click_on("#cut")
    tab.sees("[data-name='master-0 master-1']", "cut")
    tab.ask("document.querySelector('.headline').style.height = ''; document.querySelector('nav button').focus()")
    for selector in ("#view-tables", "[aria-label='Cut master-0 from master-2']"):
        tab.tab_to(selector)
        tab.key("Enter")
    tab.sees("#headline", "master-0 is cut off")
    assert ui.broken() == [("master-0", "master-1"), ("master-0", "master-2")]


def test_a_link_shows_its_messages_while_it_is_open(tab, ui):
    sockets = Layout.of(ui.shell.home).sockets
    ui.do("strike", entry={"moveLeader": "store-0"})
    tab.press("#view-tables")
    tab.press('[aria-label="More for master-0 and master-1"]')
    tab.sees("#messages", '"prev_index": ')
    assert list(sockets.glob("tap-*"))
    assert "to store-2" not in tab.ask("document.querySelector('#messages').textContent")
    tab.press("dialog .row.tight button")
    until(lambda: not list(sockets.glob("tap-*")))


def test_a_one_way_cut_has_an_arrow_and_an_idle_link_no_number(tab, ui):
    ui.ask("clients", on=False)
    ui.control("fault", rules=[{"type": "partition", "src": ["worker-0"], "dst": ["master-2"], "both": False}])
    tab.sees("[data-name='master-2 worker-0'] .map-arrow[data-towards=master-2]")
    tab.sees("[data-name=worker-0] .map-zone", "zone a")
    tab.sees(".headline", "This fault is not from this page")
    assert "Your faults" not in tab.ask("document.querySelector('.headline').textContent")
    assert "0" not in tab.ask("[...document.querySelectorAll('.map-link')].map((link) => link.textContent)")
    tab.press("#heal-all")
    tab.until("!document.querySelector('#notice.tone-ok').getAnimations()[0].finish()")
    tab.until("!document.querySelector('#notice')")


def test_each_view_has_an_address_without_the_token(tab, ui):
    tab.press("#view-logs")
    tab.type("#source", "store-1")
    assert tab.ask("location.href") == f"http://{ui.host}/?view=logs&source=store-1"
    tab.press("#view-workloads")
    tab.ask("history.back()")
    tab.until("document.querySelector('#source').value === 'store-1'")
    tab.open(f"http://{ui.host}/?view=tables&cluster=cli", "document.querySelector('#links')")
    tab.open(f"http://{ui.host}/?cluster=none", "document.querySelector('#headline').innerText.includes('no cluster')")
    tab.open(f"http://{ui.host}/", "document.querySelector('.map-machine')")


def test_a_service_is_asked_by_real_requests_and_by_the_scenario_that_is_kept(tab, ui):
    meta, selector = {"name": "front", "labels": {"app": "front"}}, {"app": "front"}
    found = [{"kind": "Pod", "metadata": meta, "spec": {"containers": [{"name": "main", "image": "nginx"}]}}]
    for name, port in (("right", 80), ("wrong", 81)):
        spec = {"selector": selector, "ports": [{"port": 8080, "targetPort": port}]}
        found.append({"kind": "Service", "metadata": {"name": name}, "spec": spec})
    ui.do("strike", text=json.dumps({"items": [{"apiVersion": "v1", **obj} for obj in found]}))
    for name, answer in (("right", "worker-0: HTTP 200"), ("wrong", "worker-0: connection refused")):
        tab.sees(row := f"#services [data-id='Service/default/{name}']", "1 of 1 endpoints ready")
        tab.press(f"{row} button")
        tab.sees(f"{row} .answers", answer)
    tab.sees(".headline.tone-unknown", "Service wrong needs attention: 1 of 1 endpoints ready; connection refused")
    tab.press("[data-name=worker-0]")
    tab.sees("#why .chain-command", "why node/worker-0")
    tab.type("dialog .lasting", "5s")
    tab.press("#poweroff")
    tab.sees("#notice", "power off worker-0")
    tab.size(*LAPTOP)
    assert tab.out_of_sight(".map-machine, #services li") == []
    tab.press("#keep")
    tab.sees("#judged", "whether Service right and Service wrong keep answering")
    tab.press("[aria-label='Remove Service wrong']")
    tab.sees("#judged", "Not judged:Ask Service wrong")
    assert "saved as" in ui.ask("save", name="outage")["result"]["text"]
    ui.do("heal")
    assert "VIOLATED" in Shell(ui.shell.folder).run("run", "outage.yaml", "--world", "sim", status=1)
    tab.press("#view-runs")
    tab.sees("#found summary", "violated From the live page: power off worker-0")
    tab.sees("#found .results", "availability: violated application")
    tab.press("#view-cluster")
    for obj in found:
        ui.do("strike", entry={"delete": {"kind": obj["kind"], "name": obj["metadata"]["name"]}})
    tab.until("!document.querySelector('#services')")


@contextmanager
def one_replica(ui):
    """Runs a Service with one pod, which ends at SIGTERM while requests still reach it."""
    labels, container = {"app": "lone"}, {"name": "main", "image": "nginx"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    found = [
        {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "spec": {"selector": {"matchLabels": labels}, "template": template},
        },
        {"apiVersion": "v1", "kind": "Service", "spec": {"selector": labels, "ports": [{"port": 80}]}},
    ]
    ui.do("strike", text=json.dumps({"items": [{"metadata": {"name": "lone"}, **obj} for obj in found]}))
    try:
        yield
    finally:
        for obj in found:
            ui.do("strike", entry={"delete": {"kind": obj["kind"], "name": "lone"}})


def start_survive(tab, fault):
    tab.sees("#services", "1 of 1 endpoints ready")
    tab.press("#survive")
    tab.sees("dialog[open]", "This breaks the application in this cluster for some minutes")
    tab.press("#survive-all")
    assert tab.ask("document.querySelector('#survive-start').disabled")
    tab.press(f"dialog input[name={fault}]")
    tab.press("#survive-start")
    tab.sees("#runs .card", f"survive --cluster cli --faults {fault}")


@pytest.mark.soak
def test_survive_is_stopped_with_nothing_left_in_force(tab, ui):
    with one_replica(ui):
        assert "there is no fault 'all'" in ui.ask("survive", faults=["all"])["error"]
        ui.do("strike", **PAUSE)
        assert "press Heal all first" in ui.ask("survive")["error"]
        ui.do("heal")
        start_survive(tab, "hang")
        assert "still going on" in ui.ask("run", id="leader-paused", world="proc", on=True)["error"]
        until(lambda: ui.control("status")["rules"])
        tab.press("#runs .stop")
        tab.sees("#runs .outcome", "stopped")
        assert ui.broken() == []


@pytest.mark.soak
def test_survive_ends_with_a_table_and_a_patch_that_was_tried_elsewhere(tab, ui, request):
    settings = ui.shell.folder / "survive.yaml"
    settings.write_text("survive: 1\nworkloads: {lone: {secondReplica: true}}\n")
    request.addfinalizer(settings.unlink)
    with one_replica(ui):
        start_survive(tab, "delete")
        tab.sees("#runs .card .text", "a pod of lone is deleted: lone ")
        tab.sees("#runs .card .survival tbody", "a pod is deleted")
        tab.sees("#runs .card .survival .list", "the cluster cli")
        tab.sees("#runs .card .survival .text", "kind: Deployment")
        tab.sees("#runs .card .survival .list", "Only ifTwo copies of the program may run at once")
        tab.sees("#runs .card .survival .list", "If what is assumed above is true, the patch helps")
        assert ui.broken() == []
        assert "replicas: 1" in ui.ask("manifest", id="Deployment/default/lone")["result"]["text"]
        assert "preStop" not in ui.ask("manifest", id="Deployment/default/lone")["result"]["text"]


def test_an_earlier_answer_of_survive_is_listed_and_stays_text(tab, ui):
    write_answer(ui.shell.folder / ".capstan/runs/survive-9", MARKUP)
    tab.press("#view-runs")
    tab.sees("#found summary", "down Does your application survive?")
    tab.click_on("#found summary")
    for part in ("thead", "dl", ".text"):
        tab.sees(f"#found .survival {part}", MARKUP)
    tab.size(390, 844)
    assert tab.ask("document.documentElement.scrollWidth <= 390 && !document.querySelector('main img')")


def test_the_users_namespaces_come_before_the_systems(tab, ui):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}
    found = [{"kind": "Namespace", "metadata": {"name": "zoo"}}]
    for namespace in ("kube-system", "zoo"):
        found.append({"kind": "PersistentVolumeClaim", "metadata": {"name": "c", "namespace": namespace}, "spec": spec})
    ui.do("strike", text=json.dumps({"items": [{"apiVersion": "v1", **obj} for obj in found]}))
    tab.press("#view-workloads")
    tab.until("/zooClaim.*kube-systemClaim/.test(document.querySelector('#tree').textContent)")


def test_names_stay_text_and_in_place_and_axe_finds_nothing(tab, ui):
    container = {"name": "main", "image": "busybox", "command": ["sh", "-c", 'echo "$0"; sleep 1000', MARKUP]}
    about = {"kind": "Pod", "namespace": "default", "name": MARKUP + LONG}
    for obj in (
        {"kind": "Pod", "spec": {"nodeName": "worker-0", "containers": [container]}},
        {"kind": "Event", "reason": "Odd", "message": MARKUP + LONG, "involvedObject": about},
    ):
        ui.do("strike", text=json.dumps({"apiVersion": "v1", "metadata": {"name": LONG}, **obj}))
    tab.sees("#events", MARKUP)
    tab.press("#view-logs")
    tab.sees("#source", LONG)
    tab.type("#source", f"Pod/default/{LONG}")
    tab.sees("#log", MARKUP)
    tab.press("#play")  # what axe reads stands still
    tab.ask((resources.files("axe_core_python") / "axe.min.js").read_text("utf-8") + ";0")
    tab.size(390, 844, dark=True)
    for view in ("cluster", "workloads", "tables", "logs", "draft", "overview"):
        tab.press(f"#view-{view}")
        assert tab.ask("document.documentElement.scrollWidth <= 390 && !document.querySelector('main img')"), view
        assert tab.ask("getComputedStyle(document.querySelector('header')).position") == "static"  # it covers nothing
        if view in ("cluster", "workloads"):
            assert tab.ask(AXE) == [], view


def test_a_fault_that_is_clicked_on_a_pod_shows_beside_it(tab, ui):
    spec = {"nodeName": "worker-0", "containers": [{"name": "main", "image": "nginx"}]}
    ui.do("strike", text=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "aim"}, "spec": spec}))
    tab.press("#view-workloads")
    tile = "[...document.querySelectorAll('button.pod')].find((button) => button.textContent.startsWith('aim'))"
    tab.until(f"{tile}.textContent === 'aimRunning:Imitation'")
    for button, action in (("Pause", "pause"), ("Keep down", "kill")):
        tab.until(f"!{tile}.click()")
        tab.sees("dialog[open]", button)
        tab.type("dialog .lasting", "1h")
        tab.ask(
            f"[...document.querySelectorAll('dialog button')].find((b) => b.innerText.startsWith('{button}')).click()"
        )
        tab.sees("#faults", f"{action} pod/default/aim")
    tab.until(f"{tile}.textContent === 'aimKeptDown'")
    assert len(ui.control("status")["rules"]) == 2
    tab.press("#heal-all")
    tab.until("!document.querySelector('#faults')")
    assert ui.broken() == []


def test_a_click_on_the_leader_shows_its_chain_and_the_keys_travel_through_it(tab, ui):
    tab.sees("#cut-leader")
    tab.type(".lasting", "1h")
    tab.press("#cut-leader")
    tab.press(".map-machine.is-leader.side-ok")
    ((machine, *_),) = ui.broken()
    tab.sees("#why .is-origin", machine)
    tab.sees("#why .chain-command", "why leader:store")
    tab.press("#verify")
    tab.sees("#verified", "verifying needs a simulated cluster or run")
    tab.press("#why .chain-next")
    tab.sees("#followed", "Step 1 of")
    tab.until("document.activeElement.matches('#followed [aria-current]')")
    tab.key("End")
    tab.sees("#followed [aria-current]", "became leader")
    tab.sees(".map-machine.acts")
    tab.sees("#now", "Back to now")
    tab.key("Escape")
    tab.sees("#now", "Live")
    assert "worker-0" in ui.ask("why", id="node/wroker-0")["error"]


def test_a_round_of_the_gym_is_played_on_the_page_which_shows_only_symptoms(tab, ui):
    home, status = ui.shell.home, ui.control("status")
    (home / gym.LOCK).touch()
    gym.save(home, Round("leader-frozen", 1, status["started"], 0, {"host": "store-1"}, struck=status["now"]))
    try:
        ui.control("pause", name="store-1")
        tab.sees("#gym", "You are on call")
        assert "the gym's incident would spoil" in ui.ask("survive")["error"]
        tab.sees(".headline.tone-unknown", "store-1 does not answer")
        tab.sees("#sides .side.tone-unknown", "Majority: 2 of 3")
        tab.sees("#store", "silentnot known")
        assert "hidden during a round" in ui.ask("why", id="leader:store")["error"]
        tab.press("#why-leader")
        tab.sees("#why", "finding the cause is your task")
        tab.press("dialog .tight button")
        tab.press("#gym-hint")
        tab.sees("#gym .hint", "The store has had an election")
        state = ui.ask("moment", time=ui.control("ping")["time"])["result"]["state"]
        state = {key: value for key, value in state.items() if "event/" not in key or value["time"] > status["now"]}
        answers = json.dumps([state, ui.ask("clusters"), ui.ask("log", id="store-1")["result"]["command"]])
        assert not [word for word in ("paused", "stopped", "frozen", "stood still") if word in answers]
        assert "not a move" in ui.ask("gym", id="repair", name="soul", text="master-1")["error"]
        for cause, said in (("process-dead", "Attempts left: 2"), ("process-frozen", "Right.")):
            tab.type("#gym-answer select", cause)
            tab.type("#gym-answer input", "store-1")
            tab.press("#gym-answer button")
            tab.sees("#gym-said", said)
        tab.press("#gym-give-up")
        tab.sees("#gym", "store-1 stood still")
        tab.sees("#faults", "store-1 is paused")
    finally:
        for name in (gym.OPEN, gym.CLOSED, gym.LOCK):
            (home / name).unlink(missing_ok=True)
        ui.control("resume", name="store-1")


def test_closing_the_page_heals_its_own_faults_only(tab, ui):
    ui.control("pause", name="scheduler-2")
    ui.do("strike", **CUT)
    ui.do("strike", **PAUSE)
    tab.sees("#faults", "scheduler-2 is paused")
    tab.sees("#heal-all", "(3)")
    assert ui.is_connected()
    tab.fresh()
    ui.wait_left()
    assert ui.broken() == ["scheduler-2"]
    ui.control("resume", name="scheduler-2")


def test_what_happened_before_the_page_opened_has_its_own_time(browser, ui):
    browser.fresh()
    before = ui.control("ping")["time"]
    ui.control("fault", rules=[{"type": "loss", "src": ["worker-0"], "dst": ["master-2"]}])
    after = ui.control("ping")["time"]

    def dated():
        other.ask("clusters")
        state = other.ask("moment", time=ui.control("ping")["time"])["result"]["state"]
        times = {e["type"]: e["time"] for key, e in state.items() if key.startswith("event/") and e.get("past") == "at"}
        return times if len(times) == 2 else None

    with serving(ui.shell) as other:
        times = until(dated)
        other.do("heal")
    assert before <= times["strike"] <= after
    assert ui.control("status")["started"] < times["election"]


def test_the_gym_keeps_its_secret_and_its_faults(browser, ui):
    browser.fresh()
    mark = ui.shell.home / "gym.json"
    mark.write_text("{}")
    try:
        began = ui.control("ping")["time"]
        ui.control("fault", rules=[{"type": "loss", "src": ["worker-0"], "dst": ["master-2"]}])
        ui.do("heal")
        ui.do("strike", **PAUSE)
        state = ui.ask("moment", time=ui.control("ping")["time"])["result"]["state"]
        assert (state["links"], [key for key in state if key.startswith("fault/")]) == ({}, [])
        assert "strike" not in [e["type"] for key, e in state.items() if key.startswith("event/") and e["time"] > began]
        assert "error" in ui.ask("log", id="supervisor")
        assert "gym" in ui.ask("messages", ends=["worker-0", "master-2"])["error"]
        ui.wait_left()
        assert ui.broken() == [("worker-0", "master-2"), "proxy-0"]
    finally:
        mark.unlink()
        ui.do("heal")


def test_the_page_says_what_it_cannot_see_and_comes_back(ui):
    spec = ui.shell.home / "cluster.json"
    whole = spec.read_bytes()
    ui.do("heal")
    until(lambda: ui.ask("clusters")["result"][0]["nodes"].endswith("of 1"))
    try:
        spec.write_text("{")
        ui.control("skew", machine="worker-0", offset=0, rate=1)  # after any event the file is read again
        until(lambda: "not JSON" in str(ui.ask("clusters")["result"][0]["problem"]))
    finally:
        spec.write_bytes(whole)
    ui.do("heal")


@pytest.mark.parametrize(
    ("status", "how"),
    [
        (403, {"Host": "other.example", "Origin": "http://other.example"}),
        (403, {"Host": "127.0.0.1"}),
        (403, {"Origin": "http://127.0.0.1:1"}),
        (403, {"Origin": "null"}),
        (403, {TOKEN_HEADER: ""}),
        (403, {TOKEN_HEADER: "é"}),
        (415, {"Content-Type": "text/plain"}),
        (405, {"method": "GET"}),
        (405, {"method": "OPTIONS"}),
    ],
)
def test_a_request_that_is_wrong_in_one_way_changes_nothing(ui, status, how):
    found, _, headers = ui.request("/api/strike", CUT, **how)
    assert (found, ui.broken()) == (status, [])
    assert not [name for name in headers if name.lower().startswith(("access-control", "set-cookie"))]
    assert "frame-ancestors 'none'" in headers["Content-Security-Policy"]


def test_bad_input_is_refused(ui):
    assert ui.request("/session", {"token": ui.used_code})[0] == 403
    assert ui.request("/assets/..%2Fserver.py", method="GET")[0] == 404
    assert [ui.request("/api/moment", body)[0] for body in ([], {"time": "x"}, {"other": 1})] == [400] * 3
    assert "not a scenario's name" in ui.ask("save", name="../up")["error"]
    assert "no cluster" in ui.ask("moment", cluster="..")["error"]


def test_the_stream_needs_origin_and_token(ui):
    async def first_frame(origin, token):
        async with aiohttp.ClientSession() as client, client.ws_connect(f"ws://{ui.host}/stream", origin=origin) as ws:
            await ws.send_json({"token": token})
            return (await ws.receive()).data

    assert "draft" in asyncio.run(first_frame(f"http://{ui.host}", ui.token))
    assert asyncio.run(first_frame(f"http://{ui.host}", "wrong")) == aiohttp.WSCloseCode.POLICY_VIOLATION
    for origin in ("http://127.0.0.1:1", None):
        with pytest.raises(aiohttp.WSServerHandshakeError, match="403"):
            asyncio.run(first_frame(origin, ui.token))


class OtherSite(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<title>other</title>")


def test_a_page_of_another_origin_changes_nothing_even_with_the_token(browser, ui):
    headers = {"Content-Type": "application/json", TOKEN_HEADER: ui.token}
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherSite) as site:
        threading.Thread(target=site.serve_forever, args=(0.05,), daemon=True).start()
        try:
            browser.open(f"http://127.0.0.1:{site.server_port}/", "document.title === 'other'")
            ui.do("heal")  # the server is connected, and could cut
            for mode in ("cors", "no-cors"):
                options = json.dumps({"method": "POST", "mode": mode, "headers": headers, "body": json.dumps(CUT)})
                assert not browser.ask(
                    f"fetch('http://{ui.host}/api/strike', {options}).then((a) => a.ok, () => false)"
                )
        finally:
            browser.fresh()
            site.shutdown()
    assert ui.broken() == []


def test_read_only_refuses_every_change(ui):
    with serving(ui.shell, "--read-only") as other:
        until(lambda: other.ask("clusters")["result"][0]["headline"])
        assert {other.request(f"/api/{name}", CUT)[0] for name in Operations("cli", print).changing} == {403}
    assert ui.broken() == []


def test_added_hosts_alone_are_drawn_struck_explained_and_kept(browser, tmp_path):
    programs.write(tmp_path, programs.DETECTOR)
    options = ("--only", "hosts", "--add", f"node={tmp_path}/node.py:run,count=3")
    with running(tmp_path, *options) as shell, serving(shell) as served:
        try:
            browser.open(served.next_address(), "document.querySelector('.map-machine')")
            browser.sees("#headline", "Your 3 hosts run.")
            browser.sees("[data-name='node-0 node-1']", "/s")
            assert browser.ask("document.querySelector('#store, #sides, #view-workloads')") is None
            browser.press("#cut-host")
            browser.sees("#headline", "node-0 is cut off.")
            browser.sees("#events", f"node-1 decided suspect about {programs.MARKUP}")
            browser.press("[data-name=node-1]")
            browser.sees("#why .chain-headline", "because node-0 was cut off")
            assert browser.ask("document.querySelector('main img, dialog img')") is None
            served.do("save", name="kept")
            assert browser.errors == []
        finally:
            browser.fresh()
    assert capstan.run(tmp_path / "kept.yaml", world="sim").outcome == "holds"
