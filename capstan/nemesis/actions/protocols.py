"""Faults on what pods say and hear: wrong answers to their DNS lookups, and changes to their HTTP messages."""

import json
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any
from urllib.parse import urlencode

from capstan.nemesis.actions.action import ActionContext, ActionResult, join_names
from cluster.base.units import format_duration
from cluster.faults.protocol_rules import DnsFault, HttpFault

_PREPOSITIONS = {
    "request": {"server": "to", "client": "of", "both": "to and of"},
    "response": {"server": "of", "client": "to", "both": "of and to"},
}
"""The word between the messages and the pods in a fault's name, by phase and side."""


async def dns(act: ActionContext) -> ActionResult:
    pods, way = await act.targets("ends"), act.arg("way")
    names = tuple(name.lower().removesuffix(".") for name in act.arg("names"))
    rules = await act.install_rules([DnsFault(src=pods, kinds=names, way=way, probability=act.arg("probability"))])
    name = f"dns {way} for {join_names(names) or 'all names'} in {join_names(pods)}"
    return ActionResult(name, pods, (), act.plain_args(), rules, undo=act.undo_rules(rules))


async def http(act: ActionContext) -> ActionResult:
    def headers(name: str) -> tuple[str, ...]:
        return tuple(f"{key}: {value}" for key, value in _pairs(act.arg(name)))

    def query(name: str) -> tuple[str, ...]:
        return tuple(urlencode([pair]) for pair in _pairs(act.arg(name)))

    pods = await act.targets("ends")
    rule = HttpFault(
        kinds=(act.arg("path"),) if act.arg("path") else (),
        phase=act.arg("phase"),
        port=act.arg("port"),
        method=act.arg("method").upper(),
        if_request_headers=headers("ifRequestHeaders"),
        if_response_headers=headers("ifResponseHeaders"),
        if_status=act.arg("ifStatus"),
        probability=act.arg("probability"),
        seconds=act.arg("by"),
        abort=act.arg("abort"),
        status=act.arg("status"),
        body=act.arg("body"),
        merge=json.dumps(act.arg("mergeJson")) if act.arg("mergeJson") else "",
        set_headers=headers("setHeaders"),
        add_headers=headers("addHeaders"),
        set_method=act.arg("setMethod").upper(),
        set_path=act.arg("setPath"),
        set_query=query("setQuery"),
        add_query=query("addQuery"),
    )
    side = act.arg("side")
    by_side = {"server": replace(rule, dst=pods), "client": replace(rule, src=pods)}
    rules = await act.install_rules([each for name, each in by_side.items() if side in (name, "both")])
    name = f"http {rule.phase}s {_PREPOSITIONS[rule.phase][side]} {join_names(pods)}: {_effects(rule)}"
    return ActionResult(name, pods, (), act.plain_args(), rules, undo=act.undo_rules(rules))


def _pairs(given: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    for key, values in given.items():
        for value in values if isinstance(values, list) else [values]:
            yield str(key), value if isinstance(value, str) else json.dumps(value)


def _effects(rule: HttpFault) -> str:
    effects = {
        f"late by {format_duration(rule.seconds)}": rule.seconds,
        "aborted": rule.abort,
        f"status {rule.status}": rule.status,
        "another body": rule.body is not None or rule.merge,
        "other headers": rule.set_headers or rule.add_headers,
        f"method {rule.set_method}": rule.set_method,
        "another URL": rule.set_path or rule.set_query or rule.add_query,
    }
    return ", ".join(text for text, given in effects.items() if given)
