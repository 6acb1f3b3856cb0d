"""Reads and checks the options `--add` and `--only` of `up`."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from types import FunctionType
from typing import Any

from cluster._base.added_hosts import HOSTS, AddedHosts, check_placement, hosts_of
from cluster._base.config import ClusterSpec
from cluster._base.errors import UsageError
from cluster._kubernetes.topology import masters, workers

OPTION, NONE = "--add", "none"
_EXAMPLE = "such as detector=detector.py:run,count=3,timeout=2"
_WITH_COMMA = """write NAME=VALUE, or for a value with a comma 'n={"run": "n.py:run", "args": {"peers": "a,b"}}'"""
_WITHOUT_COMPONENTS = ("add", "only", "subnet", "bus_curve", "log_level", "wait", "world")
"""The options of `up` that have a meaning with `--only hosts`."""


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
    from cluster._own_hosts.in_memory import register  # few clusters need this import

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
    """Returns the options without masters and workers if the cluster has only added hosts. Raises UsageError."""
    if flags.get("only") != HOSTS:
        if flags.get("masters") == 0:
            raise UsageError("masters=0 is not possible", place="cluster", remedy="1 to 9, or --only hosts")
        return flags
    if not flags["add"]:
        raise UsageError("this cluster would have no host", place="--only", remedy=f"give {OPTION}, {_EXAMPLE}")
    if needless := [name for name in given if name not in _WITHOUT_COMPONENTS]:
        option = "--store" if needless[0] == "engine" else f"--{needless[0].replace('_', '-')}"
        raise UsageError("has no meaning in a cluster of added hosts alone", place=option, remedy="leave it out")
    return {**flags, "masters": 0, "workers": 0, "runtime": "simulated", "dns": False}


def check(spec: ClusterSpec) -> None:
    """Executes the user's files, so that a mistake shows before anything is started. Raises UsageError."""
    if not spec.added:
        return
    from cluster._own_hosts.component import check_files  # few clusters need this import

    try:
        check_placement(spec.added, masters(spec), workers(spec), spec.pack)
    except UsageError as error:
        raise UsageError(error.args[0], place=OPTION, remedy=error.remedy) from None
    check_files(spec.added)
