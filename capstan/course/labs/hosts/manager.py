"""The controller manager with a student's DaemonSet controller (lab 7), or node lifecycle and Lease (lab 9)."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial

from capstan.course.labs.hosts import daemonset, lifecycle
from capstan.course.labs.hosts.lease import StudentElector
from capstan.course.labs.hosts.seam import Seams
from cluster.client.election import Elector
from cluster.controllers import manager
from cluster.world.host import Host


@dataclass(frozen=True, slots=True)
class Config:
    folders: Mapping[str, str]
    config: manager.Config
    kept: Mapping[str, str] = field(default_factory=dict)


async def run(host: Host, config: Config) -> None:
    seams = Seams(host, config.folders, config.kept)
    controllers = {controller.name: controller for controller in manager.CONTROLLERS}
    elector: Callable[..., Elector] = Elector
    if seam := seams.by_part.get("daemonset-controller"):
        controllers |= {controller.name: controller for controller in daemonset.controllers(seam)}
    if seam := seams.by_part.get("node-lifecycle-controller"):
        controllers |= {controller.name: controller for controller in lifecycle.controllers(seam)}
        elector = partial(StudentElector, seam)
    await seams.run(manager.serve(host, config.config, tuple(controllers.values()), elector))
