"""Recognises in what programs have written that they failed because their pods are on the pod network `loopback`."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from capstan.checkers.object_checks import observer_events
from capstan.checkers.validity import own_clients
from capstan.history.run import Run
from capstan.report.code_spans import ours
from capstan.report.explanation import pods
from capstan.report.explanation.section import Excerpt, Section, section
from cluster.api.pod_health import is_well
from cluster.config.address_plan import LOOPBACK

REMEDY = ours(
    "Give each pod a network of its own with `--pod-network private`, or with `podNetwork: private` in the "
    "scenario's `cluster`. A cluster for --cluster needs `up --pod-network private`."
)
_ADDRESSES = "pods have addresses in 127/8, which programs take for those of the local machine"
_FAILS = (
    r"(?:can ?not|can't|could ?not|couldn't|unable|fail|error|invalid|refus|not allowed|must not|no such|not found)"
)
_POD_ADDRESS = r"\b127\.[1-9]\d*\.\d+\.\d+"
_LOCAL = r"(?:loopback|routable|local(?:host)? address)"


@dataclass(frozen=True, slots=True)
class _Sign:
    """A kind of line, and what is so on `loopback`. One that is not `certain` counts only in the log of a pod that is
    not well, since healthy programs write such lines too."""

    pattern: str
    cause: str
    certain: bool = True


_SIGNS = (
    _Sign(r"all map to this node", _ADDRESSES),  # MongoDB
    _Sign(  # memberlist finds no address, or its members announce that of localhost to each other
        r"(?:no|multiple) private (?:ipv4|ip) address|EventMemberJoin: \S+ 127\.0\.0\.1\b",
        "a pod has no interface with its own address",
    ),
    _Sign(r"permission denied \(you must be root\)", "no container may change the network, which is the machine's"),
    _Sign(
        rf"\beth0\b.*(?:no such|does not exist|not found)|(?:no such|{_FAILS}.* (?:find|get)\b).*\beth0\b",
        "a pod has no eth0 of its own",
        certain=False,
    ),
    _Sign(
        r"address (?:already )?in use|EADDRINUSE",
        "a pod cannot have a port at which a program of this machine listens on all addresses",
        certain=False,
    ),
    _Sign(
        rf"{_FAILS}.*\bloopback\b|\bloopback\b.*{_FAILS}|{_POD_ADDRESS}.*{_LOCAL}|{_LOCAL}.*{_POD_ADDRESS}",
        _ADDRESSES,
        certain=False,
    ),
)


def loopback_hints(run: Run) -> Iterator[Section]:
    """Yields a section if a pod or an own client has written a line that points to the pod network."""
    if run.meta.pod_network != LOOPBACK or run.meta.runtime != "container":
        return
    found: dict[str, Excerpt] = {}
    for title, line, is_suspect in _lines(run):
        for sign in _SIGNS:
            if (sign.certain or is_suspect) and sign.cause not in found and re.search(sign.pattern, line, re.I):
                found[sign.cause] = Excerpt(title, (line,))
    if found:
        end, causes = run.meta.seconds, [f"On the pod network loopback, {cause}." for cause in found]
        yield section("The pod network may be the cause", end, end, [*causes, REMEDY], found.values())


def _lines(run: Run) -> Iterator[tuple[str, str, bool]]:
    """Yields where each line was written, the line, and whether its writer is a pod that is not well."""
    known = pods.objects_at(observer_events(run), run.meta.seconds).by_kind("Pod")
    for log in run.logs:
        title = f"Log of pod {log.pod}, container {log.container}" if log.pod else f"Standard error of {log.container}"
        is_suspect = log.pod in known and not is_well(known[log.pod])
        yield from ((title, text, is_suspect) for text in dict.fromkeys(text for _, text in log.lines))
    for workload in run.meta.own_clients:
        errors = dict.fromkeys(each.error for each in run.operations if each.workload == workload)
        texts = (own_clients.report_of(run, workload).get("problem", ""), *errors)
        yield from ((f"Error of a client of the workload {workload}", text, False) for text in texts if text)
