"""Functions of the command line and the fixture at 0ca710d, whose work `cluster._library` does now."""

from collections.abc import Sequence

from cluster._base.config import ClusterSpec
from cluster._entrances.python.handle import AsyncCluster
from cluster._experiments.execution import membership
from cluster._experiments.scenario.model import Target, TargetTerm
from cluster._library.connection import changes
from cluster._library.connection.context import LiveContext
from cluster._library.connection.session import Session, save_spec
from store.client.admin import AdminClient

DAY = 86400.0


def fixed(names: Sequence[str]) -> tuple[Target, ...]:
    return tuple(Target(name, (TargetTerm("name", name),)) for name in names)


async def add_worker(session: Session, machine: str | None = None) -> str:
    return await AsyncCluster(LiveContext(session)).add_worker(machine or "", wait=False)


async def remove_worker(session: Session, machine: str) -> None:
    await changes.remove_worker(LiveContext(session), machine)


async def machines_of(session: Session) -> dict[str, list[str]]:
    return {machine: list(hosts) for machine, hosts in (await LiveContext(session).machines()).items()}


async def begin(session: Session, administrator: AdminClient, member: str, machine: str) -> str:
    context = LiveContext(session)
    machine = await changes.machine_for(context, await administrator.members(), member, machine)
    await membership.add_member(context, administrator, member, machine, within=changes.CATCH_UP, learner=True)
    return machine


async def remove_process(session: Session, member: str) -> None:
    await membership.discard_member(LiveContext(session), member)


async def save_cluster_spec(session: Session, spec: ClusterSpec) -> None:
    session.spec = spec
    save_spec(session.folder, spec)
    await LiveContext(session)._configure()
