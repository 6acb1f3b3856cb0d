"""Some of the store's planted bugs, one or two for each guarantee. tests/store/bugs has all of them."""

from collections.abc import Mapping

from tests.store.bugs import ALL
from tests.store.bugs.found import FOUND
from tests.zoo.bug import Bug

PROOF = "store"
"""The scenario of these bugs: a random run of tests/store/proof."""

SELECTED = (
    "vote-twice",
    "forget-term",
    "old-log-elected",
    "no-log-match-check",
    "minority",
    "no-sync",
    "torn-tail-kept",
    "vote-not-stored",
    "applied-twice",
    "followers-answer-linearizable-reads",
    "watch-resumes-late",
    "watch-chunk-skips",
    "lease-shortened-by-new-leader",
    "answered-before-commit",
    "lost-leadership-refuses",
)


def _source(section: str) -> str:
    return f"Raft thesis, {section}" if section[:1].isdigit() else section


def _bug(name: str) -> Bug:
    """With a prefix, because the apiserver has bugs of the same names."""
    planted = ALL[name]
    return Bug(f"store-{name}", "store", planted.rule, _source(planted.section), PROOF, FOUND[name][0], planted.install)


BUGS: Mapping[str, Bug] = {bug.name: bug for bug in map(_bug, SELECTED)}
