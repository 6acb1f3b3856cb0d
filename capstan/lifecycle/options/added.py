"""Reads and checks the options `--add` and `--only` of `up`."""

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from types import FunctionType
from typing import Any

from cluster.base.errors import UsageError
from cluster.config import timer_support
from cluster.config.added_hosts import HOSTS, STORE, AddedHosts, check_placement, hosts_of
from cluster.config.spec import SHOWING_ENGINES, ClusterSpec
from cluster.topology import masters, workers

OPTION, NONE = "--add", "none"
_EXAMPLE = "such as detector=detector.py:run,count=3,timeout=2"
_WITH_COMMA = """write NAME=VALUE, or for a value with a comma 'n={"run": "n.py:run", "args": {"peers": "a,b"}}'"""
_WITHOUT_COMPONENTS = ("add", "only", "subnet", "bus_curve", "log_level", "wait", "world")
"""The options of `up` that have a meaning with `--only hosts`."""
_OF_STORE = (*_WITHOUT_COMPONENTS, "masters", "engine", "store_options", "profile", "timers", "replace", "cert_days")
"""Those that have one with `--only store`."""
_OPTIONS = {"engine": "--store", "store_options": "--store-option", "timers": "--timer", "pull": "--pull-images"}
"""The options whose names differ from those of their values."""


def read(words: Sequence[str]) -> dict[str, AddedHosts]:
    """Returns the hosts by their kind, with absolute paths. Raises UsageError."""
    found: dict[str, AddedHosts] = {}
    for word in words:
        kind, equals, text = word.partition("=")
        if word == NONE:
            continue
        if not equals:
            raise UsageError(f"what is {word!r}?", place=OPTION, remedy=_EXAMPLE)
        if kind in found:
            raise UsageError(f"{kind} is added twice", place=OPTION, remedy="give it a `count`, or another name")
        try:
            found[kind] = hosts_of(kind, _fields(text)).in_folder("")
        except UsageError as error:
            raise UsageError(error.args[0], place=OPTION, remedy=error.remedy) from None
    return found


def with_functions_named(given: Mapping[str, Any]) -> dict[str, Any]:
    """Returns Python's `add={...}` with a name for each function in it, by which only this process finds it."""
    from cluster.own_hosts.in_memory import register  # few clusters need this import

    named = dict(given)
    for kind, item in given.items():
        fields = item if isinstance(item, Mapping) else {"run": item}
        if isinstance(function := fields.get("run"), FunctionType):
            named[kind] = {**fields, "run": register(function)}
    return named


def as_words(given: Mapping[str, Any]) -> list[str]:
    """Returns the words for Python's `add={...}`, whose values are texts, or dicts as in a scenario."""
    for kind, item in given.items():
        if callable(item.get("run") if isinstance(item, Mapping) else item):
            remedy = "`Cluster.simulated` takes a plain function; else save it in a file, and write FILE.py:FUNCTION"
            raise UsageError(f"the hosts {kind} cannot load this function", place="add", remedy=remedy)
    try:
        return [f"{kind}={item if isinstance(item, str) else json.dumps(item)}" for kind, item in given.items()]
    except TypeError:
        remedy = 'name a function by its file, as in add={"detector": {"run": "detector.py:run", "count": 3}}'
        raise UsageError("`add` takes only plain values", place="up", remedy=remedy) from None


def _fields(text: str) -> Any:
    if text.startswith("{"):
        return _value(text)
    run, *pairs = text.split(",")
    fields: dict[str, Any] = {"run": run, "args": {}}
    for number, pair in enumerate(pairs, 1):
        name, equals, value = pair.partition("=")
        if not equals:  # it is not quoted, since it may be the rest of a password that has a comma
            raise UsageError(f"the part after comma {number} has no value", remedy=_WITH_COMMA)
        (fields if name in ("at", "count") else fields["args"])[name] = _value(value)
    return fields


def _value(text: str) -> Any:
    with suppress(ValueError):
        return json.loads(text)
    return text


def with_only(flags: dict[str, Any], given: Sequence[str]) -> dict[str, Any]:
    """Returns the options without the machines that `--only` leaves out. Raises UsageError."""
    only = flags.get("only")
    if only != HOSTS and flags.get("masters") == 0:
        raise UsageError("masters=0 is not possible", place="cluster", remedy="1 to 9, or --only hosts")
    if not only:
        return flags
    without_workers = {**flags, "workers": 0, "runtime": "simulated", "dns": False}
    if only == STORE:
        _refuse_others(given, _OF_STORE, "the store")
        is_replaced = any(word != NONE for word in flags["replace"])
        if flags["engine"] not in SHOWING_ENGINES or is_replaced:
            return without_workers
        return {**without_workers, "store_options": {"show": True, **flags["store_options"]}}
    if not flags["add"]:
        raise UsageError("this cluster would have no host", place="--only", remedy=f"give {OPTION}, {_EXAMPLE}")
    _refuse_others(given, _WITHOUT_COMPONENTS, "added hosts")
    return {**without_workers, "masters": 0}


def _refuse_others(given: Sequence[str], meaningful: Sequence[str], parts: str) -> None:
    for name in given:
        if name not in meaningful:
            option = _OPTIONS.get(name, f"--{name.replace('_', '-')}")
            raise UsageError(f"has no meaning in a cluster of {parts} alone", place=option, remedy="leave it out")


def check_store_alone(spec: ClusterSpec) -> None:
    """Raises UsageError for a timer or a replacement of a component that the store alone does not have."""
    if not spec.store_alone:
        return
    for name in spec.timers:
        if name not in timer_support.STORE_OPTIONS:
            remedy = f"one of {', '.join(timer_support.STORE_OPTIONS)}"
            raise UsageError(f"a cluster of the store alone has no timer {name}", place="--timer", remedy=remedy)
    for name in spec.replace:
        if name.partition("-")[0] != STORE:
            raise UsageError(f"a cluster of the store alone has no {name}", place="--replace", remedy="leave it out")


def check(spec: ClusterSpec) -> None:
    """Executes the user's files, so that a mistake shows before anything is started. Raises UsageError."""
    if not spec.added:
        return
    from cluster.own_hosts.component import check_files  # few clusters need this import

    try:
        check_placement(spec.added, masters(spec), workers(spec), spec.pack)
    except UsageError as error:
        raise UsageError(error.args[0], place=OPTION, remedy=error.remedy) from None
    check_files(spec.added)
