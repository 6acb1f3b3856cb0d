"""The annotations and labels of the domain capstan.dev, and the warnings about those that would be ignored."""

from collections.abc import Iterator, Mapping

from cluster.api import quantity
from cluster.api.meta import Object, dict_or_empty
from cluster.api.pod_templates import TEMPLATES

SCHEDULER = "capstan.dev/scheduler"
"""The annotation by which a Service chooses one of `SCHEDULERS`."""
LEAST_CONNECTIONS = ("lc", "wlc", "sed", "nq")
"""These schedulers choose alike, because kube-proxy gives all endpoints one weight; so do rr and wrr."""
SCHEDULERS = ("random", "round-robin", "rr", "wrr", *LEAST_CONNECTIONS, "sh", "dh")
"""Random as with iptables and nftables, and the schedulers of ipvs: sh and dh hash the source and the destination."""
SIMULATED_LOAD = "capstan.dev/simulated-load"
METRICS = "metrics.capstan.dev/"
EXTERNAL_METRICS = f"{METRICS}external"

_DOMAINS = ("capstan.dev/", METRICS)
_READ_ON = {SCHEDULER: "Service", SIMULATED_LOAD: "Pod"}
_WRITTEN_BY_CAPSTAN = ("capstan.dev/gateway", "capstan.dev/gateway-generation", "capstan.dev/probe")
_KNOWN = f"the annotations {SCHEDULER}, {SIMULATED_LOAD} and {METRICS}NAME, and the label {EXTERNAL_METRICS}"


def ignored_in(kind: str, obj: Object) -> Iterator[str]:
    """Yields a warning for each such entry of an object or its template of pods. The object need not be valid."""
    yield from _of_metadata(kind, obj, "")
    if kind in TEMPLATES:
        template = obj
        for field in TEMPLATES[kind]:
            template = dict_or_empty(template.get(field))
        yield from _of_metadata("Pod", template, ".".join(TEMPLATES[kind]) + ".")


def _of_metadata(kind: str, obj: Object, prefix: str) -> Iterator[str]:
    metadata = dict_or_empty(obj.get("metadata"))
    for field, problem_of in (("annotations", _of_annotation), ("labels", _of_label)):
        for key, value in _own_entries(dict_or_empty(metadata.get(field))):
            if problem := problem_of(kind, key, value):
                yield f"{prefix}metadata.{field}[{key}]: {problem}"


def _own_entries(entries: Mapping[str, object]) -> list[tuple[str, str]]:
    return [(key, str(value)) for key, value in entries.items() if str(key).startswith(_DOMAINS) and value is not None]


def _of_annotation(kind: str, key: str, value: str) -> str:
    if key in _WRITTEN_BY_CAPSTAN:
        return ""
    if key == EXTERNAL_METRICS and not _is_quantity(value):
        return "it is ignored, because it has to be a label"
    if key.startswith(METRICS):
        return "" if _is_quantity(value) else f"a metric is a quantity such as 12 or 300m, and not {value!r}"
    if key not in _READ_ON:
        return f"it is ignored; known are {_KNOWN}"
    if kind != _READ_ON[key]:
        return f"it is ignored, because it is read only on a {_READ_ON[key]}"
    if key == SIMULATED_LOAD:
        return _of_load(value)
    # The known values come first, since a long warning is cut off.
    return "" if value in SCHEDULERS else f"the known values are {', '.join(SCHEDULERS)}; {value!r} is ignored"


def _of_load(value: str) -> str:
    for entry in filter(None, map(str.strip, value.split(","))):
        name, _, amount = entry.partition("=")
        if not name or not _is_quantity(amount):
            return f"an entry is cpu, memory or a metric's name with a quantity, as in cpu=300m; {entry!r} is ignored"
    return ""


def _of_label(kind: str, key: str, value: str) -> str:
    if key != EXTERNAL_METRICS:
        return f"it is ignored; known are {_KNOWN}"
    if kind != "ConfigMap":
        return "it is ignored, because it is read only on a ConfigMap"
    return "" if value in ("true", "false") else f"the known values are true and false; {value!r} counts as false"


def _is_quantity(text: str) -> bool:
    try:
        quantity.parse(text)
    except ValueError:
        return False
    return True
