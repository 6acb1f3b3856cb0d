"""A check that has no control is shown to fail in another way: by a planted bug, or on a program that is wrong."""

from itertools import chain
from unittest.mock import AsyncMock

import pytest

from bench._harness.model_systems import SYSTEMS
from capstan.checkers.registry import CHECKS
from capstan.controls.catalogue import CONTROLS, PROMPT_FAILOVER
from capstan.execution import membership
from cluster.base.errors import StatusError
from store.client.admin import AdminClient
from store.raft.log import Log
from store.server.pending import PendingRequests
from tests.capstan.controls.playing import load, play
from tests.scenarios.mutants.experiments import EXPERIMENTS
from tests.store.bugs import ALL as STORE_BUGS
from tests.store.bugs import mute_duties
from tests.zoo.bugs import ALL as ZOO


def commit_follows_any_message(patch):
    """A follower takes the commit index of a late message, and nothing stops it."""
    mute_duties(patch)
    patch.setattr(Log, "commit_to", lambda log, index: setattr(log, "commit", min(index, log.last)))


def refused_after_proposal(patch):
    """A leader refuses some writes that are in its log already."""
    right = PendingRequests.track

    def track(waiting, first, term, batches):
        right(waiting, first, term, batches)
        if first % 20 == 0:
            waiting.pop(first).refuse(StatusError("Forbidden", "planted"))

    patch.setattr(PendingRequests, "track", track)


def removal_ignored(patch):
    """A removal is acknowledged, but the member runs on and stays a voter."""
    patch.setattr(AdminClient, "remove", AsyncMock())
    patch.setattr(membership, "discard_member", AsyncMock())


BUGS = {name: bug.install for name, bug in STORE_BUGS.items()} | {
    "commit-goes-back": commit_follows_any_message,
    "refused-after-proposal": refused_after_proposal,
    "removal-ignored": removal_ignored,
}
LATE_COPIES = "{duplicate: {to: members, spread: 500ms}, for: 2s}"
RESTART = "wait: 1s, {kill: members, for: 0.2s}"
REMOVAL = "shrink: store-0, wait: 2.5s, moveLeader: {}, moveLeader: {}, moveLeader: {}"
OF_STORE = {
    "one-leader-per-term": ("minority", "register", "{partition: store-0 | store-1 | store-2, for: 2s}"),
    "commit-never-back": ("commit-goes-back", "register", LATE_COPIES),
    "phantom-writes": ("refused-after-proposal", "register", "wait: 1s"),
    "removed-never-leads": ("removal-ignored", "register", REMOVAL),
    "duplicated-writes": ("applied-twice", "watch, at: [master-0, master-1]", LATE_COPIES),
    "watch-resumable": ("watch-resumes-late", "watch, options: {rewinds: 0.5}", "wait: 1s"),
    "answers-fit": ("answered-before-commit", "mixed", RESTART),
    "leases-fit": ("lease-keepalive-lost", "mixed", "wait: 3s"),
    "watches-fit": ("watch-resumes-late", "mixed", RESTART),
}
"""For each check a planted bug, and the workload and timeline in which seed 0 shows it."""
OF_OWN_HOSTS = {"messages", "invariant", "eventually"}
"""The tests in tests/cluster/own_hosts violate these with programs of their own."""
OF_RESTORES = {"forgotten-pods-stop"}
"""A plain restore violates this check, in tests/scenarios/test_restores.py."""
SEEDS = 5
"""The next seeds are tried if the store has come to send its messages in another order."""


def test_every_check_without_a_control_is_known_to_fail():
    in_zoo = {bug.check for bug in ZOO.values()}  # tests/zoo/test_search.py
    on_models = {name for name, system in SYSTEMS.items() if system.bugs}  # checkers/test_model_systems.py
    violated = chain.from_iterable(each.document.get("checks", ()) for each in EXPERIMENTS)  # test_mutants.py
    on_programs = {check for check in violated if isinstance(check, str)}
    controlled = {check for control in (*CONTROLS.values(), PROMPT_FAILOVER) for check in control.checks}
    without = {name for name, check in CHECKS.items() if not check.judges_hits} - controlled
    assert without - in_zoo - on_models - on_programs - set(OF_STORE) - OF_OWN_HOSTS - OF_RESTORES == set()


@pytest.mark.slow
@pytest.mark.plain
@pytest.mark.parametrize("check", OF_STORE)
def test_a_planted_bug_of_the_store_turns_it_red(check, monkeypatch):
    bug, workload, timeline = OF_STORE[check]
    scenario = load(f"""
        capstan: 1
        cluster: {{profile: fast, only: store, masters: 3}}
        workload: {{rate: 20, type: {workload}}}
        timeline: [{timeline}]
        duration: 3s
        settle: 1s
        checks: [{check}]
    """)

    def finding(seed):
        return play(scenario, seed)[1].results[0].finding

    assert finding(0).outcome == "ok"
    BUGS[bug](monkeypatch)
    assert any(finding(seed).outcome == "violated" for seed in range(SEEDS)), finding(0).summary
