"""`up --store-option NAME=VALUE`: options of the store's members (store/config.py), named as in scenario files."""

import dataclasses
from collections.abc import Sequence

from capstan.scenario.cluster_options.upstream import (
    camel_case,
    check_election_options,
    check_etcd_options,
    check_raftos_options,
    check_teaching_options,
)
from cluster.base.errors import UsageError
from cluster.base.units import parse_duration
from cluster.config.spec import ALL_STORE_FLAGS, RAFTOS_REPAIRS, REPAIRED_RAFTOS, ClusterSpec, parse
from cluster.topology import members, store_config
from store.config import Config

PLACE = "--store-option"
_COUNTS = frozenset(field.name for field in dataclasses.fields(Config) if field.type is int)


def options_of(words: Sequence[str]) -> dict[str, float | str]:
    """ "keepSeconds=1h", "snapshot_entries=100" as fields of `store.config.Config`. UsageError for unknown ones."""
    found: dict[str, float | str] = {}
    for word in words:
        name, equals, text = word.partition("=")
        plain = _field_of(name)
        if plain in ALL_STORE_FLAGS:
            found[plain] = _flag(name, text)
        elif plain == "logs":
            found[plain] = text
        elif equals:
            found[plain] = _number(name, text, whole=plain in _COUNTS)
        else:
            raise UsageError(f"{name} has no value", place=PLACE, remedy=f"{name}=1000")
    return found


def _field_of(name: str) -> str:
    from capstan.scenario.sections import STORE_OPTIONS
    from capstan.scenario.yaml_source import suggest

    known = (*STORE_OPTIONS, *RAFTOS_REPAIRS)
    plain = "".join(f"_{letter.lower()}" if letter.isupper() else letter for letter in name)
    if plain not in known:
        raise UsageError(f"the store has no option {name!r}", place=PLACE, remedy=suggest(plain, known))
    return plain


def _flag(name: str, text: str) -> bool:
    if text.lower() not in ("true", "false"):
        raise UsageError(f"{name}={text!r} is not true or false", place=PLACE, remedy=f"{name}=true or {name}=false")
    return text.lower() == "true"


def _number(name: str, text: str, *, whole: bool) -> float:
    if whole and not (text.isascii() and text.isdecimal()):
        raise UsageError(f"{name}={text!r} is not a whole number", place=PLACE, remedy=f"{name}=1000")
    try:
        return int(text) if whole else parse_duration(text)
    except UsageError as error:
        raise UsageError(f"{name}: {error}", place=PLACE) from None


def describe_repairs(spec: ClusterSpec) -> str:
    """Returns a line about the raftos of a cluster. A repair stays off from one `up` to the next, so it is named."""
    off = [camel_case(name) for name in RAFTOS_REPAIRS if not spec.store_options.get(name, True)]
    if not off:
        return "The store runs on raftos, with all its repairs (docs/course/raftos.md)."
    remedy = " ".join(f"{PLACE} {name}=true" for name in off)
    harm = "so it may lose writes or find no leader"
    return f"warning: the store runs on raftos without {' and '.join(off)}, {harm}; `up {remedy}` repairs it"


def check_options(spec: ClusterSpec) -> None:
    """UsageError if a member would not start with these options."""
    check_raftos_options(spec.engine, spec.store_options, PLACE)
    if spec.engine == "eventual":
        return
    if spec.runs_etcd:
        check_etcd_options(spec.store_options, spec.timing, PLACE)
    elif spec.store_options:
        from store.engines.raftos_repaired.config import Config as RaftosConfig

        check_election_options(spec.store_options, spec.timing, PLACE)
        check_teaching_options(spec.store_options, () if spec.stores else members(spec), PLACE)
        try:
            parse(RaftosConfig if spec.engine == REPAIRED_RAFTOS else Config, store_config(spec), place=PLACE)
        except UsageError as error:
            raise UsageError(str(error).removeprefix("store: "), place=PLACE) from None
