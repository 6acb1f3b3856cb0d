"""The rubrics by which the points of a lab's checks become a mark."""

from __future__ import annotations

POINTS, SAFETY = "points", "safety"
RUBRICS = (POINTS, SAFETY)
"""Under `points` the checks add up. Under `safety` they do too, but a broken rule of safety limits their sum."""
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
"""The rules that forbid a lost write or a wrong answer, or a step that leads to one.

A rule that also demands progress is not among them, since a solution that is merely slow breaks it too."""


def most_if_unsafe(most: int) -> int:
    return int(UNSAFE_SHARE * most)
