"""Orders the apiservers during a fault, so that a client first asks one that can reach the store's leader."""

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from enum import IntEnum
from typing import TYPE_CHECKING, Any

from capstan.execution.store_cuts import is_cut_off
from cluster.base.errors import StatusError
from cluster.config.spec import ClusterSpec
from cluster.faults.rules import Rule
from cluster.faults.ruleset import RuleSet
from cluster.topology import members

if TYPE_CHECKING:
    from store.engines import Store

STORE_TIMEOUT = 0.3
"""Timeout, in seconds, of a request for a store member's leader."""


class _StoreReach(IntEnum):
    """How well a master reaches the store, the best first. During an election no master knows a leader."""

    LEADER = 0
    NO_LEADER = 1
    NO_MEMBER = 2
    CUT_OFF = 3


async def best_first(
    servers: Sequence[str], hosts: Mapping[str, Any], spec: ClusterSpec, in_force: Iterable[Rule], store: Store
) -> list[str]:
    """Sorts `servers` by how well their machines reach the store. `hosts` is from the supervisor's status."""
    names, rules = members(spec), RuleSet(list(in_force))
    reach = await asyncio.gather(
        *(_store_reach(store, names, hosts, hosts[name]["machine"], rules) for name in servers)
    )
    return sorted(servers, key=dict(zip(servers, reach, strict=True)).__getitem__)


async def _store_reach(
    store: Store, names: Sequence[str], hosts: Mapping[str, Any], machine: str, rules: RuleSet
) -> _StoreReach:
    here = next((m for m in names if m in hosts and hosts[m]["machine"] == machine), None)
    if here is None or hosts[here]["state"] != "running":
        return _StoreReach.NO_MEMBER
    # A member that was cut off a moment ago still names a leader, and a write sent that way would be in doubt.
    if is_cut_off(here, {name: hosts[name]["machine"] for name in names if name in hosts}, rules):
        return _StoreReach.CUT_OFF
    try:
        status = await store.status(here, timeout=STORE_TIMEOUT)
    except StatusError:
        return _StoreReach.NO_LEADER
    return _StoreReach.LEADER if status.leader else _StoreReach.NO_LEADER
