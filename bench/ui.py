"""The live page in a headless Chromium: how soon it shows and acts, what it costs, and how it bears a large cluster."""

import math
import subprocess
import sys
import tempfile
import time
import timeit
import tracemalloc
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import orjson

from bench._harness.client_limits import LIFT, LIFTED
from bench.boot import LAUNCH
from bench.browser import Browser, find_chromium
from bench.processes import cpu
from bench.rows import Options, Row, missing, row
from capstan.connection.cluster_folder import folder
from capstan.ui.view.history import SECONDS, History, embedded
from capstan.ui.view.picture import Picture
from cluster.base.errors import UsageError
from cluster.base.quantiles import quantile
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import call_blocking
from cluster.supervisor.os_process import descendants

NAME = "bench-ui"
PARTS = ("speed", "idle", "large", "history")
MASTERS, WORKERS, CLICKS = 3, 3, 10
PODS, PODS_OF_A_NODE = 2000, 105
HISTORY_SECONDS, CHANGES = SECONDS, 20
"""The history is of PODS pods, of which CHANGES change each second, each with an Event."""
PATIENCE = 300.0

SCRIPT = """import("/assets/model.js").then((page) => {
  window.page = page;
  window.$ = (selector) => document.querySelector(selector);
  window.frame = () => new Promise(requestAnimationFrame);
  window.painted = async (holds) => { while (!holds()) await frame(); await frame(); return Date.now() / 1000; };
  window.scale = (replicas) => page.ask("strike", {entry: {scale: {object: "deployment/many", replicas}}});
})"""
CUT = """(async () => {
  const clicked = Date.now() / 1000;
  $('[aria-label="Cut master-0 from worker-0"]').click();
  const shown = await painted(() => $("#links .sign-fail"));
  $("#heal-all").click();
  return [clicked, shown, await painted(() => !$("#links .sign-fail"))];
})()"""
EVENT = """(async (name) => {
  const apply = {apiVersion: "v1", kind: "Event", metadata: {name}, reason: name, message: "",
                 involvedObject: {kind: "Pod", namespace: "default", name}};
  await new Promise((done) => setTimeout(done, 100 * Math.random()));
  const began = Date.now() / 1000;
  await page.ask("strike", {entry: {apply}});
  return await painted(() => $("#events").textContent.includes(name + ":")) - began;
})("bench-%d")"""
PICTURES = """(async (seconds, pods) => {
  let frames = 0, messages = 0, turn = 0;
  const churn = setInterval(() => scale(pods + 15 * (++turn %% 2)).catch(() => {}), 500);
  const began = performance.now();
  for (; performance.now() - began < seconds * 1000; frames++) {
    await frame();
    messages += page.model.live.traffic?.total || 0;
  }
  clearInterval(churn);
  return [1000 * frames / (performance.now() - began), messages / frames];
})(%g, %d)"""


def command(*words: str) -> list[str]:
    return [sys.executable, str(LAUNCH), *words, "--cluster", NAME]


def control(op: str) -> Any:
    return call_blocking(Layout.of(folder(NAME)).control, op)


@dataclass(frozen=True, slots=True)
class Page:
    browser: Browser
    server: subprocess.Popen[str]

    def open(self) -> float:
        """Seconds until the map is drawn."""
        assert self.server.stdout is not None
        self.browser.size(1280, 900)
        took = self.browser.open(self.server.stdout.readline().split()[-1], 'document.querySelector(".map-machine")')
        self.browser.ask(SCRIPT)
        return took


@contextmanager
def serving() -> Iterator[Page]:
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile,
        Browser(Path(profile), PATIENCE) as browser,
        subprocess.Popen(command("ui", "--no-open"), stdout=subprocess.PIPE, text=True) as server,
    ):
        try:
            yield Page(browser, server)
        finally:
            server.terminate()


@contextmanager
def cluster(*options: str) -> Iterator[None]:
    try:
        subprocess.run(command("up", "--runtime", "simulated", *options), check=True, capture_output=True)
        yield
    finally:
        subprocess.run(command("down", "--wipe"), check=False, capture_output=True)


def speed(page: Page, clicks: int) -> list[Row]:
    browser, in_force = page.browser, []
    browser.ask('page.ask("clients", {on: false})')
    shown = [browser.ask(EVENT % number) for number in range(2 * clicks)]
    browser.click_on("#view-tables")
    for _ in range(clicks):
        clicked, cut, healed = browser.ask(CUT)
        latest = {event["event"]: event["time"] for event in control("wait-events")["events"]}
        in_force.append(1000 * (latest["fault"] - clicked))
        shown += [cut - latest["fault"], healed - latest["heal"]]
    browser.click_on("#view-cluster")
    words = f"{len(shown)} cuts, heals and API Events, these with their writing"
    return [
        row("ui", "event to screen, p95", [1000 * quantile(sorted(shown), 0.95)], "ms", words),
        row("ui", "click to cut in force", in_force, "ms"),
    ]


def idle(page: Page, seconds: float) -> list[Row]:
    def shares(*groups: list[int]) -> list[float]:
        before = [[cpu(pid) for pid in group] for group in groups]
        time.sleep(seconds)
        used = (zip(group, old, strict=True) for group, old in zip(groups, before, strict=True))
        return [100 * sum(max(0.0, cpu(pid) - old) for pid, old in pairs) / seconds for pairs in used]

    hosts = [host["pid"] for host in control("status")["hosts"].values()]
    time.sleep(seconds / 2)
    server, watched, browser = shares([page.server.pid], hosts, [page.browser.pid, *descendants(page.browser.pid)])
    page.browser.fresh()
    end = time.monotonic() + PATIENCE
    while f"cli-{page.server.pid}" in control("status")["seats"] and time.monotonic() < end:
        time.sleep(0.5)
    time.sleep(seconds / 2)  # the server is still closing its watches when its seat is gone
    closed, alone = shares([page.server.pid], hosts)
    unit = "% of a core"
    return [
        row("ui", "idle, page open: server", [server], unit),
        row("ui", "idle, page open: Chromium without a GPU", [browser], unit),
        row("ui", "idle, page open: more in the cluster", [watched - alone], unit, f"{alone:.1f} % without it"),
        row("ui", "idle, page closed: server", [closed], unit),
    ]


def large(page: Page, seconds: float) -> list[Row]:
    browser, rows, messages = page.browser, [], []
    create = command("create", "deployment", "many", "--image", "nginx", "--replicas", str(PODS))
    subprocess.run(create, check=True, capture_output=True)
    page.open()
    browser.until(f'page.model.live["object/Deployment/default/many"].status === "{PODS}/{PODS} ready"')
    for view in ("cluster", "workloads"):
        browser.click_on(f"#view-{view}")
        pictures, rate = browser.ask(PICTURES % (seconds, PODS))
        rows.append(row("ui", f"{PODS} pods: pictures, {view}", [pictures], "/s", f"while pods come and go, {LIFTED}"))
        messages.append(rate)
    return [*rows, row("ui", f"{PODS} pods: messages meanwhile", messages, "/s")]


def history() -> list[Row]:
    def pod(number: int, restarts: int) -> dict[str, Any]:
        return {
            "metadata": {"name": f"many-74995dfd9b-{number % PODS:05}", "namespace": "default"},
            "spec": {"nodeName": "worker-0", "containers": [{"name": "nginx", "image": "nginx:latest"}]},
            "status": {"phase": "Running", "containerStatuses": [{"name": "nginx", "restartCount": restarts}]},
        }

    tracemalloc.start()
    picture, kept = Picture(), History()
    for number in range(-PODS, round(HISTORY_SECONDS * CHANGES)):
        now = max(0.0, number / CHANGES)
        picture.api_object(now, "Pod", pod(number, number))
        picture.event(now, "normal", "Started: Started container nginx", f"pod/many-74995dfd9b-{number}", "kubelet")
        picture.put("traffic", {f"master-0 worker-{n}": [int(now), 50, 0] for n in range(PODS // PODS_OF_A_NODE)})
        kept.add(now, picture.take_changes())
    used = tracemalloc.get_traced_memory()[0]
    tracemalloc.stop()
    took = timeit.repeat(lambda: orjson.dumps(embedded(kept.at(kept.until - 1))), number=1)
    words = f"made up: {PODS} pods, {CHANGES} changes and Events a second"
    return [
        row("ui", f"{(kept.until - kept.since) / 60:.0f} minutes of history", [used / 1e6], "MB", words),
        row("ui", "a past moment", [1000 * seconds for seconds in took], "ms", "in the server"),
    ]


def run(options: Options) -> list[Row]:
    parts, seconds = set(options.only or PARTS), options.seconds or 10.0
    if unknown := parts - {*PARTS, "static"}:
        raise UsageError(f"no part {min(unknown)!r}", place="--only", remedy=f"some of {', '.join(PARTS)}, static")
    rows = history() if "history" in parts else []
    if parts == {"history"}:
        return rows
    if not find_chromium():
        return [*rows, missing("the page in a browser", "no Chromium here: apt-get install chromium")]
    if "static" in parts:
        from bench._harness import static_page

        rows += static_page.rows(options.times(3))
    with serving() as page:
        if parts & {"speed", "idle"}:
            with cluster("--masters", str(MASTERS), "--workers", str(WORKERS)):
                rows.append(row("ui", "first picture", [page.open()], "s"))
                rows += speed(page, options.times(CLICKS)) if "speed" in parts else []
                rows += idle(page, seconds) if "idle" in parts else []
                page.browser.fresh()
        if "large" in parts:
            workers = str(math.ceil(PODS / PODS_OF_A_NODE))
            with cluster("--masters", "1", "--workers", workers, "--profile", "kubernetes", *LIFT):
                rows += large(page, seconds)
    return rows
