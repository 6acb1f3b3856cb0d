"""The program of the images whoami and hpa-example: a page that shows which pod answers, and load for autoscalers.

/burn?ms=N   uses N ms of CPU time first; as hpa-example every page uses 50
/work?ms=N   waits for the pod's one worker, which takes N ms: requests queue, and cost no CPU
/metrics     http_requests_total, http_requests_per_second, http_requests_in_flight
/healthz     costs nothing, and like /metrics is not counted
"""

import os
import threading
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import parse_qs, urlsplit

from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry, Counter, Gauge, generate_latest

from nodes.runtime.programs import nginx
from nodes.runtime.programs.listen_address import pod_ip
from nodes.runtime.programs.look_alike import lacks, port_number, refuse_arguments, reports_errors
from nodes.runtime.programs.serving import serve

BURN_MS, MAX_BURN_MS = 50, 10_000
WORKER = ThreadPoolExecutor(1)
RATE_WINDOW = 5.0
TEXT = "text/plain; charset=utf-8"


class Metrics:
    def __init__(self) -> None:
        self.registry = registry = CollectorRegistry()
        self.in_flight = Gauge("http_requests_in_flight", "Requests being answered.", registry=registry)
        self._total = Counter("http_requests", "Requests so far.", registry=registry)
        self._recent: deque[float] = deque()
        self._lock = threading.Lock()
        Gauge("http_requests_per_second", f"Over {RATE_WINDOW:g} s.", registry=registry).set_function(self._rate)

    def count(self) -> None:
        self._total.inc()
        self._recent.append(time.monotonic())
        self._rate()

    def _rate(self) -> float:
        """Also forgets what is older than the window."""
        with self._lock:
            while self._recent and self._recent[0] < time.monotonic() - RATE_WINDOW:
                self._recent.popleft()
            return len(self._recent) / RATE_WINDOW


class Handler(nginx.Handler):
    server_version = "whoami-capstan"
    metrics = Metrics()
    page_ms = 0
    name = ""

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        ms = parse_qs(url.query).get("ms", [str(BURN_MS)])[0] if url.path in ("/burn", "/work") else str(self.page_ms)
        if url.path == "/metrics":
            self._answer(200, generate_latest(self.metrics.registry), CONTENT_TYPE_LATEST)
        elif url.path == "/healthz":
            self._answer(200, b"ok\n", TEXT)
        elif "wait" in parse_qs(url.query):
            self._answer(501, f"{lacks('traefik/whoami', '?wait (it has /work?ms=N)')}\n".encode(), TEXT)
        elif not (ms.isdecimal() and len(ms) < 9 and int(ms) <= MAX_BURN_MS):
            self._answer(400, f"ms: a whole number from 0 to {MAX_BURN_MS}\n".encode(), TEXT)
        else:
            self.metrics.count()
            with self.metrics.in_flight.track_inprogress():
                (_work if url.path == "/work" else _burn)(int(ms) / 1000)
            self._answer(200, self._page().encode(), TEXT)

    def _page(self) -> str:
        facts = {
            **({"name": self.name} if self.name else {}),
            "pod": os.environ.get("HOSTNAME", ""),
            "node": os.environ.get("CAPSTAN_NODE", ""),
            "image": os.environ.get("CAPSTAN_IMAGE", ""),
            "address": pod_ip(),
            "client": self.address_string(),
            "path": self.path,
            **{name.lower(): value for name, value in self.headers.items() if name.lower().startswith("x-")},
        }
        return "".join(f"{name}: {value}\n" for name, value in facts.items())


def _work(seconds: float) -> None:
    WORKER.submit(time.sleep, seconds).result()


def _burn(seconds: float) -> None:
    end = time.thread_time() + seconds
    while time.thread_time() < end:
        sum(range(2000))


@reports_errors
def main(argv: list[str]) -> int:
    """Serves until it is stopped. It takes whoami's options --port and --name, or the variables WHOAMI_PORT_NUMBER and
    WHOAMI_NAME."""
    options = {"port": os.environ.get("WHOAMI_PORT_NUMBER") or "80", "name": os.environ.get("WHOAMI_NAME", "")}
    words = iter(argv[1:])
    for word in words:
        name, equals, value = word.lstrip("-").partition("=")
        if name not in options:
            refuse_arguments("traefik/whoami", [word])
        options[name] = value if equals else next(words, "")
    Handler.name = options["name"]
    Handler.page_ms = BURN_MS if argv[0] == "hpa-example" else 0
    return serve(argv[0], port_number(options["port"]), Handler)
