"""Asks every check that judges the cluster or the store about a run of the unchanged cluster."""

from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.scenario.cluster_options.skip_routine import CHECKS_OF_LEASES
from tests.capstan.checkers.oracle.application import DB, WEB
from tests.capstan.checkers.oracle.naive_cluster import ROLES

NOT_ASKED = {
    "it runs a function of the user": ("own", "invariant", "eventually"),
    "it judges the experiment, and a drawn fault may miss or outlast a drain": ("faults-hit", "drains-end"),
}


def requests(document):
    left_out = {name for names in NOT_ASKED.values() for name in names}
    left_out |= set(CHECKS_OF_LEASES if document["cluster"].get("skipRoutine") else ())
    yield from (ManualCheckRequest(name) for name in CHECKS if name not in left_out)
    yield from (ManualCheckRequest("failover", {"role": role}) for role in ROLES if role != "store")
    yield from (ManualCheckRequest("failover", {"workload": name}) for name in (WEB, f"app={DB}"))


def findings(run, document):
    asked = list(requests(document))
    return zip(asked, (result.finding for result in evaluate(run, asked).results), strict=True)


def excuse_of(request, run):
    """Returns why Kubernetes would violate this check in the same run, or None."""
    return next((each.__doc__ for each in EXCUSES if each(request, run)), None)


def _members(run):
    return {host for host in run.meta.machines if host.startswith("store-")}


def _lying_disks(request, run):
    """etcd too loses acknowledged writes if the disks of most members drop what they claim to have synced."""
    struck = {name for fault in run.strikes if fault.action == "loseUnsynced" for name in fault.targets}
    return 2 * len(struck & _members(run)) > len(_members(run))


EXCUSES = (_lying_disks,)
