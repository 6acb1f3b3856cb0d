"""The configuration of a member of the engine `raftos-repaired`."""

from dataclasses import dataclass

from cluster.config.spec import RAFTOS_REPAIRS, RAFTOS_SETTINGS
from store.config import Config as StoreConfig

_USUAL = StoreConfig(())


@dataclass(frozen=True, slots=True)
class Config:
    """The numbers mean what they mean in `store.config.Config`. Each flag switches the repair of that name."""

    members: tuple[str, ...]
    heartbeat: float = _USUAL.heartbeat
    election: float = _USUAL.election
    keepalive: float = _USUAL.keepalive
    snapshot_entries: int = _USUAL.snapshot_entries
    snapshot_bytes: int = _USUAL.snapshot_bytes
    retain_entries: int = _USUAL.retain_entries
    keep_revisions: int = _USUAL.keep_revisions
    keep_seconds: float = _USUAL.keep_seconds
    quota_bytes: int = _USUAL.quota_bytes
    wal_segment_bytes: int = _USUAL.wal_segment_bytes
    trace: float = 0.0
    one_vote: bool = True
    majority: bool = True
    new_term: bool = True
    keep_entries: bool = True
    commit_inherited: bool = True
    confirm_reads: bool = True
    syncs: bool = True
    catch_up: bool = True
    pre_vote: bool = True

    def __post_init__(self) -> None:
        self.for_services()

    def for_services(self) -> StoreConfig:
        """Returns the configuration of the parts that Capstan's own store has too. Raises UsageError."""
        return StoreConfig(self.members, **{name: getattr(self, name) for name in RAFTOS_SETTINGS})

    @property
    def repairs(self) -> tuple[str, ...]:
        return tuple(name for name in RAFTOS_REPAIRS if getattr(self, name))

    @property
    def has_all_repairs(self) -> bool:
        return self.repairs == RAFTOS_REPAIRS
