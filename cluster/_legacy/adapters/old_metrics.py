"""Prometheus' text format as 7bdfb46 wrote it, one text for each metric."""

import os
from collections.abc import Iterable, Mapping, Sequence
from itertools import accumulate
from typing import Any, NamedTuple

from prometheus_client import ProcessCollector

from cluster._kubernetes.apiserver.rest.request_metrics import DURATION_BUCKETS

TICK, PAGE = os.sysconf("SC_CLK_TCK"), os.sysconf("SC_PAGE_SIZE")
_ESCAPES = str.maketrans({"\\": "\\\\", '"': '\\"', "\n": "\\n"})


class Sample(NamedTuple):
    labels: Mapping[str, str]
    value: float
    suffix: str = ""


def family(name: str, type: str, help: str, samples: Iterable[Sample]) -> str:
    lines = [f"# HELP {name} {help}", f"# TYPE {name} {type}"]
    for labels, value, suffix in samples:
        shown = ",".join(f'{key}="{text.translate(_ESCAPES)}"' for key, text in labels.items())
        lines.append(f"{name}{suffix}{shown and f'{{{shown}}}'} {int(value) if value == int(value) else value}")
    return "\n".join(lines) + "\n"


def plain(name: str, type: str, help: str, value: float) -> str:
    return family(name, type, help, [Sample({}, value)])


def by_kind(name: str, type: str, help: str, values: Sequence[tuple[str, float]]) -> str:
    return family(name, type, help, [Sample({"resource": kind}, value) for kind, value in values])


def families() -> list[str]:
    """The metrics of this process; none where there is no /proc."""
    metrics = ProcessCollector(registry=None).collect()
    return [plain(sample.name, m.type, m.documentation, sample.value) for m in metrics for sample in m.samples]


class RequestMetrics:
    def families(self: Any) -> list[str]:
        requests = [Sample({**labels._asdict(), "code": str(code)}, n) for (labels, code), n in self.responses.items()]
        lasting = [Sample(labels._asdict(), count) for labels, count in self.long_running.items()]
        inflight = [Sample({"request_kind": kind}, count) for kind, count in self.inflight.items()]
        times = []
        for labels, took in self.durations.items():
            own, bounds = labels._asdict(), (*map(str, DURATION_BUCKETS), "+Inf")
            for bound, count in zip(bounds, accumulate(took.buckets), strict=True):
                times.append(Sample({**own, "le": bound}, count, "_bucket"))
            times += [Sample(own, took.total, "_sum"), Sample(own, sum(took.buckets), "_count")]
        return [
            family("apiserver_request_total", "counter", "Requests answered, by verb, resource and code.", requests),
            family("apiserver_request_duration_seconds", "histogram", "Until the answer was there.", times),
            family("apiserver_current_inflight_requests", "gauge", "Requests being answered.", inflight),
            family("apiserver_longrunning_requests", "gauge", "Watches, logs, exec and port-forward.", lasting),
        ]
