"""The options of `up`, and the ClusterSpec that follows from them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any, TypeVar

import click

from cluster._admin.addons import upstream_servers
from cluster._admin.boot import (
    free_subnet,
)
from cluster._admin.etcd import FLAGS, etcd_of, flags_of
from cluster._admin.packs import with_packs
from cluster._admin.replacements import NONE, check_replacements, parse_replace
from cluster._admin.session import (
    load_spec,
)
from cluster._admin.store_options import PLACE, check_options, options_of
from cluster.config import ENGINES, PROFILES, ClusterSpec
from cluster.errors import UsageError
from store.engines import engine

F = TypeVar("F", bound=Callable[..., Any])
FIXED = {"masters": "--masters", "engine": "--store", "subnet": "--subnet"}
"""Options that cannot change while there is data: it depends on the members, their engine and the addresses."""


def with_saved_flags(where: Path, flags: dict[str, Any], given: list[str]) -> dict[str, Any]:
    """The options for `up`: of a cluster that exists, those not given are as before, and UsageError for one that cannot
    change. A new cluster has the profile that suits its engine."""
    if not (where / "cluster.json").exists():
        if "profile" not in given and flags["engine"] in ENGINES:
            flags = {**flags, "profile": engine(flags["engine"]).profile}
        return with_packs(flags, given) if "pack" in flags else flags
    old = load_spec(where)
    before = {**asdict(old), "zones": ",".join(old.zones), **flags_of(old.etcd)}
    before["replace"] = [f"{name}={target}" for name, target in old.replace.items()]
    for name, option in FIXED.items():
        if name in given and flags[name] != before[name]:
            remedy = "`down --wipe` first, or another --name"
            raise UsageError(f"cluster {where.name!r} has {before[name]}", place=option, remedy=remedy)
    now = {name: value if name in given else before[name] for name, value in flags.items()}
    return {**now, "stores": old.stores}


def make_spec(where: Path, **flags: Any) -> ClusterSpec:
    """UsageError for options that do not fit, before anything is started."""
    engine, profile = flags["engine"], flags["profile"]
    if profile not in PROFILES:
        raise UsageError(f"unknown profile {profile!r}", place="--profile", remedy=f"one of {', '.join(PROFILES)}")
    if engine not in ENGINES:
        raise UsageError(f"unknown store engine {engine!r}", place="--store", remedy=f"one of {', '.join(ENGINES)}")
    zones = tuple(z.strip() for z in flags["zones"].split(",") if z.strip())
    subnet = flags["subnet"] or free_subnet(str(where))
    upstream_servers(flags.get("dns_upstream", ""))
    spec = ClusterSpec(
        masters=flags["masters"],
        workers=flags["workers"],
        engine=engine,
        profile=profile,
        runtime=flags["runtime"],
        timing=PROFILES[profile],
        pack=flags.get("pack", 0),
        zones=zones,
        subnet=subnet,
        etcd=etcd_of(flags),
        dns=flags.get("dns", False),
        dns_upstream=flags.get("dns_upstream", ""),
        strict_images=flags.get("strict_images", False),
        bus_curve=flags.get("bus_curve", True),
        stores=flags.get("stores", {}),
        store_options=flags.get("store_options", {}),
        ingress=flags.get("ingress", False),
        cloud=flags.get("cloud", False),
        replace=parse_replace(flags.get("replace", ())),
        without=tuple(name for name in flags.get("without", ()) if name != NONE),
    )
    if spec.ingress and spec.runtime != "process":
        raise UsageError("simulated pods serve no requests", place="--ingress", remedy="--runtime process")
    check_options(spec)
    check_replacements(spec)
    return spec


def etcd_options(function: F) -> F:
    for name, text in reversed(FLAGS.items()):
        function = click.option(f"--{name.replace('_', '-')}", name, default="", help=text)(function)
    return function


def _callback(context: click.Context, parameter: click.Parameter, words: Sequence[str]) -> dict[str, float]:
    return options_of(words)


def store_options(function: Callable[..., Any]) -> Callable[..., Any]:
    text = "Option of the store's members, such as keepSeconds=1h; may be repeated (docs/engines.md)."
    return click.option(PLACE, "store_options", multiple=True, callback=_callback, help=text)(function)
