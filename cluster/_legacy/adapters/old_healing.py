"""How faults were distinguished and healed before they had owners."""

from cluster._world.proc.supervisor import supervisor

THROUGH_THE_CLUSTER = ("drain", "moveLeader", "scale", "delete", "apply")
MENDED_BY = {"kill": "restart", "pause": "resume", "poweroff": "poweron"}


class Supervisor(supervisor.Supervisor):
    async def heal_all(self) -> None:
        """Removes all rules and clock changes, resumes paused hosts and restarts dead ones."""
        await self.faults.heal(None)
        for machine in list(self.faults.skews):
            await self.faults.skew(machine, 0.0, 1.0)
        for machine in list(self.faults.drifts):
            await self.faults.drift(machine, 1.0)
        for record in self.registry.sorted():
            if record.state == "stopped":
                await self.resume(record.name)
            elif not record.lives:
                await self.restart(record.name)
