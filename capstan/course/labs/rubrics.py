"""The rubrics by which the points of a lab's checks become a mark."""

from dataclasses import dataclass

POINTS, SAFETY = "points", "safety"
RUBRICS = (POINTS, SAFETY)
"""Under `points` the checks add up. Under `safety` they do too, but an unsafe failure limits their sum."""
VERSION = 2
"""A folder states this beside its rubric. The handouts of version 1 named only the SAFETY_RULES."""
UNSAFE_SHARE = 0.3
"""The share of the points that such a solution keeps at most. It lies below the usual marks for a pass."""

SAFETY_RULES = frozenset(
    """
    executed-once right-answer

    term-never-back one-vote-per-term vote-for-current-log vote-durable elected-by-quorum one-leader-per-term
    leader-complete log-matching cut-only-conflicts ack-durable commit-own-term committed-by-quorum apply-in-order
    same-order lost-writes

    records-kept no-torn-records failed-sync-is-final
    linearizable read-confirmed lease-bounded lease-promised later-write-wins replicas-agree

    never-back-in-time created-once deletes-what-it-saw keeps-good-pods no-overcommit taints-respected ports-distinct
    one-holder-per-lease no-mass-eviction only-ready-endpoints

    right-results own-answer applied-once appends-kept one-order minority-silent
    true-snapshot snapshot-durable no-stale-entries state-in-snapshot
    quorums-overlap one-change-at-a-time own-term-first
    all-or-nothing strictly-serializable
    """.split()
)
"""The rules that forbid a lost write or a wrong answer, or a step that leads to one. Each failure is unsafe."""

UNSAFE_WAYS = {
    "older-term-refused": "accepts a request of an earlier term",
    "true-requests": "campaigns with a later log than it has",
    "ack-what-matches": "acknowledges an entry that it does not share with the leader",
    "commit-what-matches": "applies an entry that is not known to be committed",
    "state-restored": "leads after a restart without an election",
    "rounds-repeated": "confirms a round that it has not seen",
    "reads-settled": "serves a waiting read after it has lost the lead",
    "placed-as-asked": "puts a pod on a node that the pod does not select",
    "evicted-by-the-rules": "evicts a pod too early",
    "proxies-follow": "has an endpoint in a rule that is not a ready one of its Service",
    "snapshot-installed": "installs the snapshot of a deposed leader",
    "never-back": "lets a late message undo or falsely acknowledge entries",
    "entries-kept": "loses entries that follow a snapshot",
    "log-after-snapshot": "grants a vote, claims a log or accepts an Append that the whole log would rule out",
    "latest-quorum": "leads or commits without a quorum",
    "change-undone": "leads by a configuration that has left its log",
    "only-voters-campaign": "wins a campaign without a quorum of the voters",
    "members-in-snapshot": "has wrong voters in a snapshot, or leads without a quorum after one",
}
"""A solution that is merely slow can break most of these rules too, so the trial says of each failure whether it is
unsafe. The words are those of the handout."""


@dataclass(frozen=True, slots=True)
class Terms:
    """The rubric and the text of a lab, under which a folder was started or is graded.

    Without a `rubric` or a `lab_version`, the lab's own applies."""

    rubric: str = ""
    rubric_version: int = VERSION
    lab_version: int | None = None


LABS_OWN = Terms()


def can_be_unsafe(rule: str, version: int) -> bool:
    """Returns whether a handout of this version warns of the rule. No other rule may limit a student's points."""
    return rule in SAFETY_RULES or (version > 1 and rule in UNSAFE_WAYS)


def most_if_unsafe(most: int) -> int:
    return int(UNSAFE_SHARE * most)
