"""The runtime and the names of a new cluster: containers and DNS, unless the user or the machine says no."""

from collections.abc import Collection
from typing import Any

from capstan.output.notices import notice
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from cluster.proc.machine_resolver import NAME_SERVER, machine_resolver
from cluster.proc.platform import IS_LINUX, require_linux

LOST = {
    "process": "no real images, and volumes are not at their mountPath",
    "simulated": "pods run no programs",
}
"""What each runtime lacks beside `container`."""
UNGUARDED = "pods may change your files, or answer other accounts"


def why_unguarded() -> str:
    """Returns why plain processes could not be kept from the user's files or from other accounts, or ""."""
    from cluster.proc.network import seccomp
    from cluster.proc.sandbox import landlock

    return landlock.unavailable() or ((why := seccomp.unavailable()) and f"system calls cannot be intercepted: {why}")


def fallback_runtime() -> str:
    """Returns the runtime for a Linux without namespaces."""
    return "simulated" if why_unguarded() else "process"


def default_runtime() -> str:
    """Returns `container`, or else the best that is safe on this machine, with a notice of what is lost."""
    if not IS_LINUX:
        return "simulated"  # `up` says so at every start
    from cluster.proc.sandbox import support

    if not (why := support.unavailable()):
        return "container"
    runtime = fallback_runtime()
    what = "plain processes" if runtime == "process" else "simulated"
    notice(f"warning: containers are {what} here (--runtime {runtime}): {LOST[runtime]}")
    notice(f"Namespaces are forbidden ({why}); {support.remedy()}.")
    if runtime == "simulated":
        notice(f"`up --runtime process` runs programs all the same, but then {UNGUARDED}.")
    return runtime


def with_runtime(flags: dict[str, Any], given: Collection[str]) -> dict[str, Any]:
    """Returns the options of a new cluster, with a runtime and names that suit this machine unless they were given."""
    chosen: dict[str, Any] = {}
    if flags.get("runtime") == "container" and "runtime" not in given:
        chosen["runtime"] = default_runtime()
    if "track_volumes" not in given:
        chosen["track_volumes"] = (flags | chosen).get("runtime") == "container"
    if "dns" in flags and "dns" not in given:
        chosen["dns"] = (flags | chosen)["runtime"] != "simulated" and flags["workers"] > 0
        # Without kube-dns pods find the names of the outside world, and a default must not take that away.
        if chosen["dns"] and "dns_upstream" not in given and NAME_SERVER.search(machine_resolver()):
            chosen["dns_upstream"] = "/etc/resolv.conf"
    return flags | chosen


def _check_namespaces() -> None:
    from cluster.proc.sandbox import support

    if why := support.unavailable():
        runtime = fallback_runtime()
        remedy = f"{support.remedy()}; or give --runtime {runtime}: {LOST[runtime]}"
        raise UsageError(f"namespaces are forbidden ({why})", place="--runtime container", remedy=remedy, status=1)


def check_runtime(spec: ClusterSpec) -> None:
    """Raises UsageError if this machine or the other options rule out the runtime, and warns of what it lacks."""
    if spec.addresses.private:
        require_linux("private networks of pods", "give --pod-network loopback", place="--pod-network private")
    if spec.runtime != "simulated":
        require_linux("pods that run programs", "give --runtime simulated", place=f"--runtime {spec.runtime}")
    if spec.runtime == "container":
        _check_namespaces()
    if spec.runtime == "process" and spec.workers and not spec.pack and (why := why_unguarded()):
        notice(f"warning: with the runtime `process` {UNGUARDED} here, because {why}")
    if spec.pull and spec.runtime != "container":
        remedy = "--runtime container, or --no-pull-images"
        raise UsageError(f"the runtime {spec.runtime} runs no real images", place="--pull-images", remedy=remedy)
    if spec.addresses.private and spec.runtime == "simulated":
        text, remedy = "simulated pods have no network namespaces", "--runtime container, or --pod-network loopback"
        raise UsageError(text, place="--pod-network private", remedy=remedy)
    if spec.addresses.private:
        from cluster.proc.netns import support as private  # other clusters start without this import

        if why := private.unavailable():
            remedy = f"{private.remedy()}; or give --pod-network loopback"
            raise UsageError(why, place="--pod-network private", remedy=remedy, status=1)


def warn_if_untrackable(spec: ClusterSpec) -> None:
    """This is for a cluster that was asked for tracking. Otherwise the first power cut names the obstacle."""
    from cluster.proc.volumes.servers import unavailable  # other clusters start without this import

    if why := unavailable() if spec.runtime == "container" else f"the runtime is {spec.runtime}":
        notice(f"warning: volumes cannot be tracked ({why}), so a power cut loses nothing in them")
