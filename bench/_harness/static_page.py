"""Measures the page of `ui --static` in a headless Chromium, beside an empty Pyodide."""

from __future__ import annotations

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


def rows(rounds: int) -> list[Row]:
    from cluster._entrances.browser.site import fetch_pyodide, write_site

    firsts, empties, sizes, speeds, clicks = [], [], [], [], []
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
    return [
        row("ui", "ui --static: download, with its lessons", sizes, "MB"),
        against("ui", "ui --static: until the first picture", firsts, empties, "s", "peer: an empty Pyodide"),
        row("ui", "ui --static: the slowest lesson at full speed", speeds, "x real time"),
        row("ui", "ui --static: a click at full speed is answered", clicks, "ms"),
    ]
