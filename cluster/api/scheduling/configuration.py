"""Reads a KubeSchedulerConfiguration into profiles, and finds everything in it that is wrong or not supported.

What is accepted here is accepted by kube-scheduler too, and means the same there.
"""

import difflib
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from cluster.api.scheduling.profiles import (
    DEFAULT,
    DEFAULT_NAME,
    DEFAULT_WEIGHTS,
    RATIO,
    STRATEGIES,
    Profile,
    Strategy,
)
from cluster.base.errors import UsageError

API_VERSION, KIND = "kubescheduler.config.k8s.io/v1", "KubeSchedulerConfiguration"
MAX_ITEMS = 100
"""The longest list that is read, be it of profiles, plugins or resources."""
MAX_WEIGHT = 2**31 - 1

_FILTER, _SCORE = ("preFilter", "filter"), ("preScore", "score")
POINTS = (*_FILTER, "postFilter", *_SCORE)
"""The extension points at which plugins can be enabled and disabled, besides multiPoint."""
PLUGINS: Mapping[str, tuple[str, ...]] = {
    "SchedulingGates": (),
    "PrioritySort": (),
    "NodeUnschedulable": ("filter",),
    "NodeName": ("filter",),
    "TaintToleration": ("filter", *_SCORE),
    "NodeAffinity": (*_FILTER, *_SCORE),
    "NodePorts": _FILTER,
    "NodeResourcesFit": (*_FILTER, *_SCORE),
    "VolumeRestrictions": _FILTER,
    "NodeVolumeLimits": _FILTER,
    "VolumeBinding": (*_FILTER, *_SCORE),
    "VolumeZone": _FILTER,
    "PodTopologySpread": (*_FILTER, *_SCORE),
    "InterPodAffinity": (*_FILTER, *_SCORE),
    "DynamicResources": (*_FILTER, "postFilter"),
    "DefaultPreemption": ("postFilter",),
    "NodeResourcesBalancedAllocation": _SCORE,
    "ImageLocality": ("score",),
    "DefaultBinder": (),
}
"""Each of Kubernetes' default plugins maps to those of the POINTS at which it works."""
ABSENT = ("NodeVolumeLimits", "VolumeZone", "DynamicResources")
"""Plugins that this scheduler does not have. They may be disabled, but not enabled."""
_OTHER_POINTS = ("preEnqueue", "queueSort", "reserve", "permit", "preBind", "bind", "postBind")
_OTHER_FIELDS = (
    *("parallelism", "leaderElection", "clientConnection", "enableProfiling", "enableContentionProfiling"),
    *("podInitialBackoffSeconds", "podMaxBackoffSeconds", "extenders", "delayCacheUntilActive"),
)
_REMEDIES = {
    "leaderElection": "leave it out: the cluster sets up the election",
    "clientConnection": "leave it out: the cluster connects its schedulers",
    "podInitialBackoffSeconds": "leave it out, and set the timer of that name (`up --timer`)",
    "podMaxBackoffSeconds": "leave it out, and set the timer of that name (`up --timer`)",
}

Path = tuple[str | int, ...]


@dataclass(frozen=True, slots=True)
class Problem:
    """A reason to refuse a configuration. If it is not `invalid`, kube-scheduler may accept the configuration."""

    path: Path
    text: str
    remedy: str
    invalid: bool

    @property
    def field(self) -> str:
        return "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in self.path).lstrip(".")


def problems_of(document: Any) -> list[Problem]:
    root = _Value(document, (), [])
    _configuration(root)
    return root.problems


def profiles_of(document: Mapping[str, Any], place: str = "the scheduler's configuration") -> dict[str, Profile]:
    """Returns the profiles by scheduler name; an empty document stands for the default. Raises UsageError."""
    if not document:
        return {DEFAULT_NAME: DEFAULT}
    root = _Value(document, (), [])
    profiles = _configuration(root)
    for problem in root.problems:
        raise UsageError(f"{problem.field}: {problem.text}", place=place, remedy=problem.remedy)
    return profiles


@dataclass(frozen=True, slots=True)
class _Value:
    """A part of the document. Its methods note what is wrong with it, and then return what an absent part gives."""

    data: Any
    path: Path
    problems: list[Problem]

    def __getitem__(self, name: str) -> _Value:
        return _Value(
            self.data.get(name) if isinstance(self.data, Mapping) else None, (*self.path, name), self.problems
        )

    def invalid(self, text: str, remedy: str) -> None:
        self.problems.append(Problem(self.path, text, remedy, invalid=True))

    def unsupported(self, text: str, remedy: str) -> None:
        self.problems.append(Problem(self.path, text, remedy, invalid=False))

    def mapping(self, *known: str, unsupported: Collection[str] = ()) -> _Value:
        if self.data is not None and not isinstance(self.data, Mapping):
            self.invalid("this must be a mapping", f"its fields are {', '.join(known)}")
            return self
        for name in self.data or ():
            if name in unsupported:
                self[name].unsupported("this field is not supported", _REMEDIES.get(name, "leave it out"))
            elif name not in known:
                self[name].invalid(f"unknown field {name!r}", _suggest(str(name), known))
        return self

    def items(self) -> list[_Value]:
        if self.data is None:
            return []
        if not isinstance(self.data, list | tuple):
            self.invalid("this must be a list", "begin each entry with `- `")
            return []
        if len(self.data) > MAX_ITEMS:
            self.unsupported(f"{len(self.data)} entries are not supported", f"at most {MAX_ITEMS}")
            return []
        return [_Value(item, (*self.path, index), self.problems) for index, item in enumerate(self.data)]

    def text(self) -> str:
        if self.data is not None and not isinstance(self.data, str):
            self.invalid("this must be a text", "put it in quotes")
        return self.data if isinstance(self.data, str) else ""

    def word(self, choices: Collection[str]) -> str:
        """Returns one of the choices, or "" after noting that it is none of them."""
        if isinstance(self.data, str) and self.data in choices:
            return self.data
        text = "this field is missing" if self.data is None else f"{self.data!r} is not possible here"
        self.invalid(text, _suggest(str(self.data or ""), choices))
        return ""

    def number(self, least: int, most: int) -> int | None:
        if self.data is None:
            return None
        if type(self.data) not in (int, float) or not least <= self.data <= most or self.data % 1:
            self.invalid(f"{self.data!r} is not possible here", f"a whole number from {least} to {most}")
            return None
        return int(self.data)


def _suggest(word: str, known: Collection[str]) -> str:
    near = difflib.get_close_matches(word[:100], known, n=1, cutoff=0.7)
    if near or len(known) == 1:
        return f"did you mean {next(iter(near or known))!r}?"
    return f"one of {', '.join(known)}"


def _configuration(root: _Value) -> dict[str, Profile]:
    if not isinstance(root.data, Mapping):
        root.invalid(f"this is no {KIND}", f"it begins with `apiVersion: {API_VERSION}` and `kind: {KIND}`")
        return {}
    if not root["kind"].word((KIND,)) or not root["apiVersion"].word((API_VERSION,)):
        return {}
    root.mapping("apiVersion", "kind", "profiles", "percentageOfNodesToScore", unsupported=_OTHER_FIELDS)
    common = replace(DEFAULT, percentage=root["percentageOfNodesToScore"].number(0, 100))
    entries, profiles = root["profiles"].items(), dict[str, Profile]()
    for entry in entries:
        entry.mapping("schedulerName", "percentageOfNodesToScore", "plugins", "pluginConfig")
        named = entry["schedulerName"]
        name = DEFAULT_NAME if named.data is None and len(entries) == 1 else named.text()
        if named.data in (None, "") and not name:
            named.invalid("the profile needs a name", f"such as {DEFAULT_NAME}")
        elif name and name in profiles:
            named.invalid(f"there is already a profile {name!r}", "give each profile a name of its own")
        own = entry["percentageOfNodesToScore"].number(0, 100)
        profile = _plugins(entry["plugins"], common if own is None else replace(common, percentage=own))
        profiles[name] = _arguments(entry["pluginConfig"], profile)
    return profiles or {DEFAULT_NAME: common}


# ── plugins ──


def _plugins(plugins: _Value, profile: Profile) -> Profile:
    plugins.mapping("multiPoint", *POINTS, unsupported=_OTHER_POINTS)
    everywhere = _merged(plugins, "multiPoint", {name: DEFAULT_WEIGHTS.get(name, 1) for name in PLUGINS})
    at = {
        point: _merged(plugins, point, {name: weight for name, weight in everywhere.items() if point in PLUGINS[name]})
        for point in POINTS
    }
    for name in ("PrioritySort", "DefaultBinder", "SchedulingGates", "VolumeBinding"):
        if name not in everywhere:
            refuse = _Value.invalid if name in ("PrioritySort", "DefaultBinder") else _Value.unsupported
            refuse(plugins["multiPoint"]["disabled"], f"{name} cannot be disabled", "enable it under multiPoint")
    if "VolumeBinding" in everywhere and "VolumeBinding" not in at["filter"]:
        plugins["filter"]["disabled"].unsupported("VolumeBinding cannot be disabled", "enable it under filter")
    weights = {name: weight for name, weight in at["score"].items() if name in DEFAULT_WEIGHTS}
    for (before, point), working in ((_FILTER, at["filter"]), (_SCORE, weights)):
        # kube-scheduler starts with most of these, and then fails to schedule pods.
        for name in (name for name in working if before in PLUGINS[name] and name not in (*at[before], *ABSENT)):
            text = f"{name} at {point} without its {before} is not supported"
            plugins[before if plugins[before].data else point].unsupported(text, "enable it at both, or at neither")
    return replace(
        profile,
        weights=weights,
        disabled_filters=frozenset(n for n in PLUGINS if "filter" in PLUGINS[n] and n not in (*at["filter"], *ABSENT)),
        named_nodes_only="NodeAffinity" in at["preFilter"],
        preemption="DefaultPreemption" in at["postFilter"],
    )


def _merged(plugins: _Value, point: str, inherited: Mapping[str, int]) -> dict[str, int]:
    """Returns the plugins of an extension point with their weights: the inherited ones, less and plus those listed."""
    listed = plugins[point].mapping("enabled", "disabled")
    here = [name for name, points in PLUGINS.items() if point == "multiPoint" or point in points]
    result = dict(inherited)
    for entry in listed["disabled"].items():
        name = entry.mapping("name", "weight")["name"].text()
        if name == "*":
            result.clear()
        elif name not in here:
            entry["name"].unsupported(f"there is no plugin {name!r} at {point} to disable", _suggest(name, here))
        if entry["weight"].number(-MAX_WEIGHT - 1, MAX_WEIGHT):
            entry["weight"].unsupported("a weight has no effect here", "leave it out")
        result.pop(name, None)
    seen = set()
    for entry in listed["enabled"].items():
        name = entry.mapping("name", "weight")["name"].word(here)
        weight = entry["weight"].number(-MAX_WEIGHT - 1, MAX_WEIGHT)
        if not name:
            continue
        if name in seen:
            entry["name"].unsupported(f"{name} is enabled twice", "remove one of the two")
        elif name in ABSENT or (point in _SCORE and name not in DEFAULT_WEIGHTS):
            entry["name"].unsupported(f"{name} is not supported at {point}", "leave it out")
        elif weight and (point not in ("multiPoint", "score") or name not in DEFAULT_WEIGHTS):
            entry["weight"].unsupported("a weight has no effect here", "only scores have weights")
        elif weight and weight < 0:
            entry["weight"].unsupported("a negative weight is not supported", "1 or more")
        seen.add(name)
        result[name] = weight or 1  # as in Kubernetes, an entry without a weight does not keep the default one
    return result


# ── arguments of plugins ──


def _arguments(entries: _Value, profile: Profile) -> Profile:
    seen = set()
    for entry in entries.items():
        named = entry.mapping("name", "args")["name"]
        name = named.text()
        if name in seen:
            named.invalid(f"{name} is configured twice", "join the two entries")
        elif name not in _ARGUMENTS:
            named.unsupported(f"arguments of {name!r} are not supported", f"one of {', '.join(_ARGUMENTS)}")
        else:
            args = entry["args"]
            if args["kind"].data is not None:
                args["kind"].word((f"{name}Args",))
            if args["apiVersion"].data is not None:
                args["apiVersion"].word((API_VERSION,))
            profile = _ARGUMENTS[name](args, profile)
        seen.add(name)
    return profile


def _fit(args: _Value, profile: Profile) -> Profile:
    args.mapping("apiVersion", "kind", "scoringStrategy", unsupported=("ignoredResources", "ignoredResourceGroups"))
    strategy = args["scoringStrategy"].mapping("type", "resources", "requestedToCapacityRatio")
    if not isinstance(strategy.data, Mapping):
        return profile
    kind, ratio = strategy["type"].word(STRATEGIES), strategy["requestedToCapacityRatio"].mapping("shape")
    if kind not in (RATIO, "") and ratio.data is not None:
        ratio.unsupported(f"this has no effect with {kind}", f"leave it out, or use the type {RATIO}")
    resources = tuple((name, entry["weight"].number(0, 100) or 1) for name, entry in _resources(strategy["resources"]))
    shape = _shape(ratio["shape"]) if kind == RATIO else ()
    return replace(profile, strategy=Strategy(kind, resources or Strategy().resources, shape))


def _resources(entries: _Value) -> Iterator[tuple[str, _Value]]:
    for entry in entries.items():
        name = entry.mapping("name", "weight")["name"].text()
        # kube-scheduler ignores any other name, so that a misspelt one would go unnoticed.
        if name not in ("cpu", "memory", "ephemeral-storage") and "/" not in name and not name.startswith("hugepages-"):
            remedy = "cpu, memory, ephemeral-storage, hugepages-SIZE or an extended resource such as example.com/gpu"
            entry["name"].unsupported(f"{name!r} is not a resource that can be scored", remedy)
        yield name, entry


def _shape(points: _Value) -> tuple[tuple[int, int], ...]:
    shape: list[tuple[int, int]] = []
    if not points.data:
        points.invalid(f"{RATIO} needs a shape", "such as [{utilization: 0, score: 0}, {utilization: 100, score: 10}]")
    for point in points.items():
        utilization = point.mapping("utilization", "score")["utilization"].number(0, 100) or 0
        if shape and utilization <= shape[-1][0]:
            point["utilization"].invalid("the utilizations must rise from point to point", f"more than {shape[-1][0]}")
        shape.append((utilization, point["score"].number(0, 10) or 0))
    return tuple(shape)


def _balanced(args: _Value, profile: Profile) -> Profile:
    names: list[str] = []
    for name, entry in _resources(args.mapping("apiVersion", "kind", "resources")["resources"]):
        if name in names:
            entry["name"].invalid(f"{name} stands twice", "remove one of the two")
        entry["weight"].number(0, 1)
        names.append(name)
    return replace(profile, balanced=tuple(names) or DEFAULT.balanced)


def _spread(args: _Value, profile: Profile) -> Profile:
    args.mapping("apiVersion", "kind", "defaultingType", "defaultConstraints")
    if args["defaultConstraints"].items():
        remedy = "put the constraints into the pods; an empty list with `defaultingType: List` ends default spreading"
        args["defaultConstraints"].unsupported("default constraints are not supported", remedy)
    listed = args["defaultingType"].data not in (None, "") and args["defaultingType"].word(("System", "List")) == "List"
    return replace(profile, default_spread=not listed)


_ARGUMENTS = {"NodeResourcesFit": _fit, "NodeResourcesBalancedAllocation": _balanced, "PodTopologySpread": _spread}
