"""The targets of commands as 7bdfb46 found them: hosts, machines and roles such as `leader:store`."""

import asyncio
import difflib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster._base.errors import StatusError, UsageError
from cluster._base.program import program
from cluster._experiments.scenario.target import LEASES
from cluster._kubernetes.api.coordination.holder import holder_of
from cluster._kubernetes.topology import members
from cluster._library.connection.session import STORE_TIMEOUT, Session

ANEW = f"`{program()} down --wipe` and `up` begin anew"


class Observer:
    async def census(self: Any) -> Mapping[str, Any]:
        return dict(await self.context.world.host_statuses())


@dataclass(frozen=True, slots=True)
class Chosen:
    """One host, or a machine with all its hosts, and the state of each."""

    name: str
    is_machine: bool
    hosts: tuple[str, ...]
    states: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Cast:
    """The hosts of each machine, and the state of each host, at one moment."""

    session: Session
    machines: dict[str, tuple[str, ...]]
    states: dict[str, str]

    @classmethod
    async def of(cls, session: Session) -> Cast:
        hosts = await session.world.call("hosts")
        machines: dict[str, tuple[str, ...]] = {}
        for name, host in hosts.items():
            machines[host["machine"]] = (*machines.get(host["machine"], ()), name)
        return cls(session, machines, {name: host["state"] for name, host in hosts.items()})

    @property
    def hosts(self) -> list[str]:
        return [host for hosts in self.machines.values() for host in hosts]


async def resolve_targets(cast: Cast, words: Sequence[str]) -> list[Chosen]:
    """Finds the target of each word; raises UsageError for the first word that has none."""
    found = []
    for word in words:
        name = await _holder(cast.session, word) if ":" in word else word
        known = [*cast.machines, *cast.hosts]
        if name not in known:
            near = difflib.get_close_matches(name, known, n=1)
            remedy = f"did you mean {near[0]!r}?" if near else f"a host or machine: {', '.join(cast.machines)}"
            raise UsageError(f"there is no machine or host {name!r}", remedy=remedy)
        hosts = cast.machines.get(name, (name,))
        found.append(Chosen(name, name in cast.machines, hosts, tuple(cast.states[host] for host in hosts)))
    return found


async def _holder(session: Session, word: str) -> str:
    role, _, what = word.partition(":")
    if what == "store" and role in ("leader", "follower"):
        name = await _member(session, role)
        if session.spec.etcd is not None:
            raise UsageError(f"{name} is a real etcd's process, not one of this cluster", place=word, status=1)
    elif role == "leader" and what in LEASES:
        lease = await (await session.client()).get("Lease", LEASES[what], "kube-system")
        name = holder_of(lease)
    elif role == "node-of":
        name = (await (await session.client()).get("Pod", what, "default")).get("spec", {}).get("nodeName")
    else:
        roles = ["leader:store", "follower:store", *(f"leader:{component}" for component in LEASES), "node-of:POD"]
        raise UsageError(f"unknown role {word}", remedy=f"one of {', '.join(roles)}")
    if not name:
        raise UsageError("no host has this role now", place=word, status=1)
    return name


async def store_leader(session: Session) -> str:
    """Names the member that leads in the highest term; raises UsageError if there is none."""
    return await _member(session, "leader")


async def _member(session: Session, role: str) -> str:
    store, names, terms = await session.store(), members(session.spec), {}
    asked = (store.status(name, timeout=STORE_TIMEOUT) for name in names)
    for name, answer in zip(names, await asyncio.gather(*asked, return_exceptions=True), strict=True):
        if not isinstance(answer, BaseException):
            terms.update({name: answer.term} if answer.role == role else {})
        elif not isinstance(answer, StatusError):
            raise answer
    if not terms:
        raise UsageError(f"the store has no {role} now", place=f"{role}:store", status=1)
    return max(terms, key=terms.__getitem__)
