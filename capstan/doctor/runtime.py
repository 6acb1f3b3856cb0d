"""Checks whether a cluster's pods get containers, and says what would give them some."""

from collections.abc import Iterator
from pathlib import Path

from capstan.connection.cluster_folder import suggest
from capstan.doctor.finding import Finding
from capstan.lifecycle.options.runtime_choice import LOST, UNGUARDED, fallback_runtime, why_unguarded
from cluster.config.spec import ClusterSpec
from cluster.proc.netns import support as private
from cluster.proc.sandbox import support


def check_namespaces() -> Iterator[Finding]:
    """Warns if a new cluster would get no containers."""
    if why := support.unavailable():
        runtime = fallback_runtime()
        problem = f"namespaces are forbidden ({why}), so a new cluster gets the runtime `{runtime}`"
        yield Finding("warning", "runtime", problem, support.remedy(), LOST[runtime])


def check_runtime(where: Path, spec: ClusterSpec) -> Iterator[Finding]:
    """Reports a cluster whose pods get no containers. `doctor` repairs none of these findings, because the kernel's
    settings and the cluster's runtime are the user's decisions."""
    if spec.runtime == "simulated":
        return
    why = support.unavailable()
    if spec.addresses.private:  # no other runtime can help it
        if why := private.unavailable():
            problem = f"the cluster has the pod network `private`, which this machine does not allow: {why}"
            yield Finding("error", "runtime", problem, private.remedy())
    elif spec.runtime == "container" and why:
        problem = f"the cluster has the runtime `container`, but namespaces are forbidden ({why})"
        runtime = fallback_runtime()
        remedy = f"{support.remedy()}; or {suggest(where, f'up --runtime {runtime}')}: {LOST[runtime]}"
        yield Finding("error", "runtime", problem, remedy)
    elif spec.runtime == "process" and spec.workers:
        machine = f"namespaces are forbidden ({why})" if why else "this machine allows containers"
        move = f"{suggest(where, 'down')}, then {suggest(where, 'up --runtime container')}"
        remedy = f"{support.remedy()}; after that {move}" if why else move
        lost = f"{LOST['process']}; {UNGUARDED}" if why_unguarded() else LOST["process"]
        yield Finding("warning", "runtime", f"the cluster has the runtime `process`; {machine}", remedy, lost)
