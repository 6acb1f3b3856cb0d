"""The volumes of simulated containers, which neither read nor write: always there, and empty."""

from nodes.runtime.interface import Volume


class SimulatedVolumes:
    """See `nodes.runtime.interface.VolumeStore`."""

    def has_claim_folder(self, claim: str) -> bool:
        return False

    def set_up(self, pod: str, volume: Volume) -> None:
        return None

    def read(self, pod: str, volume: Volume, path: str, limit: int) -> bytes | None:
        return None

    async def used(self, pod: str, volume: Volume) -> int:
        return 0

    async def erase(self, pod: str, volume: Volume) -> None:
        return None
