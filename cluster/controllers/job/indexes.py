"""The completion indexes of Indexed Jobs: how a status lists them, and how pods carry them."""

from collections.abc import Collection, Iterable
from itertools import islice
from typing import Any

from cluster.api import meta
from cluster.controllers.job.index_set import IndexSet
from cluster.controllers.plan import Object

INDEX = "batch.kubernetes.io/job-completion-index"
"""Label and annotation of a pod."""
FAILURES = "batch.kubernetes.io/job-index-failure-count"
IGNORED_FAILURES = "batch.kubernetes.io/job-index-ignored-failure-count"
"""How often the earlier pods of this index have failed: counted, and not counted by the podFailurePolicy."""
ENVIRONMENT = "JOB_COMPLETION_INDEX"


def is_indexed(job: Object) -> bool:
    return bool(job["spec"].get("completionMode") == "Indexed")


def has_limit_per_index(job: Object) -> bool:
    return is_indexed(job) and job["spec"].get("backoffLimitPerIndex") is not None


# ── lists of indexes ─────────────────────────────────────────────────────────────────────────────────────────────


def parse_ranges(text: str, completions: int) -> list[range]:
    """ "1,3-5" as ranges, without indexes from `completions` on. Parts that are no numbers are left out."""
    found = []
    for part in text.split(","):
        first, _, last = part.partition("-")
        if first.isdecimal() and (last or first).isdecimal():
            found.append(range(int(first), min(int(last or first) + 1, completions)))
    return [each for each in found if each]


def parse_indexes(text: str, completions: int) -> IndexSet:
    """The same as a set."""
    return IndexSet().union(*parse_ranges(text, completions))


def format_indexes(indexes: Iterable[int]) -> str:
    """ "1,3-5,7,8": three or more in a row become a range."""
    runs = ((each[0], each[-1]) for each in IndexSet(indexes).ranges())
    return ",".join(str(a) if a == b else f"{a},{b}" if b == a + 1 else f"{a}-{b}" for a, b in runs)


def free_indexes(taken: Collection[int], count: int, completions: int) -> list[int]:
    """The lowest indexes that are not taken, at most `count`."""
    return list(islice(IndexSet(taken).gaps(completions), max(0, count)))


# ── pods ─────────────────────────────────────────────────────────────────────────────────────────────────────────


def index_of(pod: Object) -> int:
    """The pod's index; -1 if it has none."""
    text = meta.annotations_of(pod).get(INDEX, "")
    return int(text) if text.isascii() and text.isdecimal() else -1


def valid_index(job: Object, pod: Object) -> bool:
    """Whether the pod has one of the Job's indexes; true for every pod of a Job that is not Indexed."""
    return not is_indexed(job) or 0 <= index_of(pod) < int(job["spec"]["completions"])


def failures_of(pod: Object) -> tuple[int, int]:
    """Earlier failures of the pod's index: (counted, ignored)."""
    counted, ignored = (meta.annotations_of(pod).get(name, "0") for name in (FAILURES, IGNORED_FAILURES))
    return _number(counted), _number(ignored)


def _number(text: str) -> int:
    return int(text) if text.isascii() and text.isdecimal() and len(text) < 10 else 0


def pod_prefix(job: Object, index: int) -> str:
    """What the names of a Job's pods begin with; 5 random characters follow. `index`: -1 for none."""
    end = f"-{index}-" if index >= 0 else "-"
    return meta.name_of(job)[: 58 - len(end)] + end


def set_index(pod: Object, job: Object, index: int, failures: tuple[int, int] | None) -> None:
    """Gives a new pod its index: label, annotation, hostname and environment. `failures`: of its index so far, for a
    Job with backoffLimitPerIndex."""
    metadata, spec = pod["metadata"], pod["spec"]
    metadata.setdefault("labels", {})[INDEX] = str(index)
    annotations = metadata.setdefault("annotations", {})
    annotations[INDEX] = str(index)
    if failures is not None:
        annotations[FAILURES] = str(failures[0])
        if failures[1]:
            annotations[IGNORED_FAILURES] = str(failures[1])
    spec["hostname"] = f"{meta.name_of(job)}-{index}"
    source: dict[str, Any] = {"fieldRef": {"apiVersion": "v1", "fieldPath": f"metadata.labels['{INDEX}']"}}
    for container in (*(spec.get("initContainers") or ()), *spec["containers"]):
        env = container.setdefault("env", [])
        if not any(entry.get("name") == ENVIRONMENT for entry in env):
            env.append({"name": ENVIRONMENT, "valueFrom": source})
