"""A timer is refused exactly if all the code that reads it belongs to parts which the cluster lacks."""

import re
from functools import cache

import pytest

from cluster.base.errors import UsageError
from cluster.base.installation import ROOT
from cluster.config.spec import ClusterSpec
from cluster.config.timer_parts import check_parts
from cluster.config.timers import GRACE, GROUPS, TIMERS

MANAGER = ("cluster/controllers/", "cluster/upstream/programs.py")
CLOUD = ("cluster/controllers/cloud/", "nodes/cloud/")
WORK_QUEUES = ("cluster/controllers/manager.py", "cluster/controllers/controller.py")
ELECTION = ("cluster/client/election.py", "cluster/client/workload.py")
CASES = {
    "no master nodes": ({}, ("nodes/kubelet/static_pods/",), ()),
    "master nodes": ({"master_nodes": True}, ("cluster/world/program_exit.py",), ()),
    "no scheduler": ({"without": ("scheduler",)}, ("cluster/scheduler/",), ()),
    "no manager": ({"without": ("controller-manager",)}, MANAGER + CLOUD, ()),
    "only the cloud's": ({"without": ("controller-manager",), "cloud": True}, MANAGER, CLOUD + WORK_QUEUES),
    "no candidates": (
        {"without": ("controller-manager", "scheduler")},
        (*MANAGER, *CLOUD, *ELECTION, "cluster/scheduler/"),
        (),
    ),
    "no leases": ({"engine": "eventual"}, ("cluster/apiserver/endpoint_reconciler.py",), ()),
}
"""The options of a cluster, the code that does not run in it, and the exceptions from that."""
NO_FOLLOWERS = ("cluster/config/", "cluster/topology.py", "cluster/upstream/programs.py", "cluster/federation/")
"""These only pass a timer on, or have one of the same name."""
ONLY_ADAPT = {(GRACE, "nodes/kubelet/node/agent.py"), ("leader-elect-renew-deadline", "cluster/apiserver/capacity.py")}
"""These read the timer of another program to allow for that program."""


@cache
def readers():
    """Returns the files that read each attribute."""
    found = {}
    for package in ("cluster", "nodes", "store"):
        for file in (ROOT / package).rglob("*.py"):
            for attribute in set(re.findall(r"\.(\w+)", file.read_text())):
                found.setdefault(attribute, []).append(str(file.relative_to(ROOT)))
    return found


def is_refused(spec, name):
    try:
        check_parts(spec, [name])
    except UsageError:
        return True
    return False


@pytest.mark.parametrize("case", CASES)
def test_a_timer_that_only_missing_code_reads_is_refused(case):
    options, absent, present = CASES[case]
    spec = ClusterSpec(runtime="simulated", **options)
    if not spec.master_nodes:
        absent += ("nodes/kubelet/static_pods/",)
    for name, timer in TIMERS.items():
        if name in GROUPS["Limits of clients"] or name in GROUPS["The store"]:  # timer_support.py has their rules
            continue
        files = [file for file in readers()[timer.field] if not file.startswith(NO_FOLLOWERS)]
        running = [file for file in files if not file.startswith(absent) or file.startswith(present)]
        running = [file for file in running if (name, file) not in ONLY_ADAPT]
        assert is_refused(spec, name) == (not running), (name, files)


@pytest.mark.parametrize("runtime", ["container", "process"])
def test_real_pods_have_no_simulated_times(runtime):
    refused = {name for name in TIMERS if is_refused(ClusterSpec(runtime=runtime), name)}
    simulated = {name for name in TIMERS if name.startswith("simulated-")}
    assert refused == {*simulated, "control-plane-probe-period"}
