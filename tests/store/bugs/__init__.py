"""Planted bugs: each takes one safety rule out of the store; tests show that the proof's checks find every one.

Nothing in the product knows of this. A bug puts another function in the place of the one that holds a rule, while a
story runs. Those of the raft core are in tests/store/raft/bugs.py, those of the parts around it in store.py here.
"""

from dataclasses import replace

from store.duties import Duties
from tests.store.bugs.store import PLANTED
from tests.store.raft.bugs import BUGS as CORE
from tests.store.raft.bugs import Bug, Patch


def mute_duties(patch: Patch) -> None:
    """They would stop a member at the cause, and the checks of the harm would be tested no more."""
    patch.setattr(Duties, "ready", lambda *_: None)


def _unwatched(bug: Bug) -> Bug:
    def install(patch: Patch) -> None:
        mute_duties(patch)
        bug.install(patch)

    return replace(bug, install=install)


ALL: dict[str, Bug] = {
    name: _unwatched(bug) for name, bug in (CORE | PLANTED).items() if name != "promise-ends-with-term"
}
"""By name. The one left out rarely does harm in these runs; tests/store/raft/test_fuzz.py finds it by its cause."""

__all__ = ["ALL", "Bug", "mute_duties"]
