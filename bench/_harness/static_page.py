"""Measures the page of `ui --static` in a headless Chromium, beside an empty Pyodide."""

import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from statistics import median
from typing import Any

from bench.browser import Browser
from bench.rows import Row, against, row

FIRST_PICTURE = "document.querySelector('.map-machine.is-leader')"
_LESSONS = ("lesson-lost-node", "lesson-daemonset", "lesson-cap", "lesson-partition")
"""In the others, too little time passes between the first two stops to measure a speed."""
_EMPTY = """<script type="module">
import { loadPyodide } from "./pyodide/pyodide.mjs";
window.answer = (await loadPyodide()).runPython("1 + 1");
</script>"""
_STORE_ALONE = ("up --only store --store-option paper=true", "time stop", "time step 2s")
_CLICK = """(async (click) => {
  const { whenDone } = await import("./assets/choices.js");
  const began = performance.now();
  click();
  await whenDone();
  await new Promise(requestAnimationFrame);
  return performance.now() - began;
})(() => %s)"""
_WRITE = "document.querySelector('.map-machine.is-leader + .map-tray [data-does=write]').click()"
_UNDO = "document.body.dispatchEvent(new KeyboardEvent('keydown', {key: 'u', bubbles: true}))"
_CHOICES, _UNDONE = 25, 5


@dataclass(frozen=True, slots=True)
class Served:
    """A web server. `sent` counts the bytes that it has sent of each path."""

    address: str
    sent: Counter[str]


@contextmanager
def served(folder: Path) -> Iterator[Served]:
    """Serves a folder as the plainest web server does, which compresses nothing."""
    sent = Counter[str]()

    class Handler(SimpleHTTPRequestHandler):
        def send_header(self, keyword: str, value: str) -> None:
            if keyword == "Content-Length":
                sent[self.path] += int(value)
            super().send_header(keyword, value)

        def log_message(self, *args: Any) -> None:
            """Keeps no log."""

    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=folder)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield Served(f"http://127.0.0.1:{server.server_port}", sent)
        finally:
            server.shutdown()


def _lesson_speed(browser: Browser, name: str) -> float:
    """Returns how many times faster than real time it goes from its first stop to its second, at full speed."""
    count, now = (
        "document.querySelector('#lesson-count').textContent",
        "parseFloat(document.querySelector('#time-now').textContent)",
    )
    browser.until(f"!document.querySelector('#{name}').click()")
    browser.until(f"document.querySelector('.projector') && {count}.startsWith('1 of')")
    browser.until("!document.querySelector('#all-lessons').click()")
    browser.until("document.querySelector('#time-speed')")
    since, began = browser.ask(now), time.perf_counter()
    browser.type("#time-speed", "max")
    browser.until(f"{count}.startsWith('2 of')")
    return float((browser.ask(now) - since) / (time.perf_counter() - began))


def _answer_to_a_click(browser: Browser) -> float:
    """Returns the milliseconds from a click on Stop until the page shows that a cluster at full speed has stopped."""
    browser.type("#time-speed", "max")
    browser.until("document.querySelector('#time-stop')")
    time.sleep(1.0)
    began = time.perf_counter()
    browser.until("!document.querySelector('#time-stop').click()")
    browser.until("document.querySelector('#time-run')")
    return 1000 * (time.perf_counter() - began)


def _choices_and_undos(browser: Browser) -> tuple[float, float]:
    """Returns the median milliseconds until a clicked write is drawn, and until the undoing of one is."""
    for line in _STORE_ALONE:
        browser.type("#line", line)
        browser.ask("document.querySelector('#line').form.requestSubmit()")
        time.sleep(2.0)
    choices = [browser.ask(_CLICK % _WRITE) for _ in range(_CHOICES)]
    undos = [browser.ask(_CLICK % _UNDO) for _ in range(_UNDONE)]
    browser.until(f"document.querySelectorAll('[data-request=\"{_CHOICES - _UNDONE}\"]').length")
    browser.until(f"!document.querySelector('[data-request=\"{_CHOICES - _UNDONE + 1}\"]')")
    return median(choices), median(undos)


def rows(rounds: int) -> list[Row]:
    from capstan.browser.site import fetch_pyodide, write_site

    firsts, empties, sizes, speeds, clicks = [], [], [], [], []
    steered = []
    with tempfile.TemporaryDirectory() as name, served(folder := Path(name)) as server:
        write_site(folder / "site")
        fetch_pyodide(folder)
        (folder / "empty.html").write_text(_EMPTY)
        for number in range(rounds):
            with Browser(folder / f"empty-{number}") as browser:
                empties.append(browser.open(f"{server.address}/empty.html", "window.answer"))
            server.sent.clear()
            with Browser(folder / f"ours-{number}") as browser:
                browser.size(1366, 768)
                firsts.append(browser.open(f"{server.address}/site/", FIRST_PICTURE))
                clicks.append(_answer_to_a_click(browser))
                speeds.append(min(_lesson_speed(browser, lesson) for lesson in _LESSONS))
                sizes.append(sum(server.sent.values()) / 1e6)
                browser.fresh()
                browser.size(1366, 768)
                browser.open(f"{server.address}/site/", FIRST_PICTURE)
                steered.append(_choices_and_undos(browser))
    return [
        row("ui", "ui --static: download, with its lessons", sizes, "MB"),
        against("ui", "ui --static: until the first picture", firsts, empties, "s", "peer: an empty Pyodide"),
        row("ui", "ui --static: the slowest lesson at full speed", speeds, "x real time"),
        row("ui", "ui --static: a click at full speed is answered", clicks, "ms"),
        row("ui", "ui --static: a choice is drawn", [choice for choice, _ in steered], "ms"),
        row("ui", f"ui --static: the undoing of one of {_CHOICES} is drawn", [undo for _, undo in steered], "ms"),
    ]
