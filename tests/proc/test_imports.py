"""A simulation imports only what it uses, and a process that forks others has imported what they will use."""

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow
ROOT = Path(__file__).resolve().parents[2]
FOR_PROCESSES = (
    *("zmq", "uvloop", "aiohttp", "resource", "cryptography", "jwt", "psutil"),
    *(f"cluster.proc.{name}" for name in ("launch", "world", "sandbox", "volumes")),
    *("cluster.bus.zeromq", "cluster.supervisor"),
    *(f"nodes.runtime.{name}" for name in ("forked", "process", "container_runtime", "programs")),
    "capstan.lifecycle.boot",
    "cluster.apiserver.rest.server",
)
FOR_LATER = (
    "yaml",
    "click",
    "ctypes",
    "capstan.history.run",
    *(f"capstan.{name}" for name in ("report", "why", "checkers.checker", "scenario.reader")),
    *(
        f"capstan.{name}"
        for name in ("nemesis.injector", "execution.conditions.evaluation", "nemesis.actions.registry", "workloads")
    ),
    "nodes.kubelet.podworker",
    "nodes.runtime.simulated.program",
)
"""These come with the first option, manifest, pod, condition or fault."""
SMALL_PARTS = ("layout", "platform", "platform.endpoints", "remove_tree")
"""All that a simulated cluster loads of the world of processes. These modules import no other part of it."""


def output_of(program):
    done = subprocess.run([sys.executable, "-c", program], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True)
    return done.stdout


def loaded_by(program):
    return set(output_of(f"{program}\nimport sys\nprint(*sys.modules)").split())


def needless(loaded):
    """The loaded modules that only real processes need."""
    of_processes = {name for name in loaded if name.startswith("cluster.proc.")}
    return (loaded & {*FOR_PROCESSES, "ctypes"} | of_processes) - {f"cluster.proc.{n}" for n in SMALL_PARTS}


def test_a_simulated_cluster_starts_without_what_it_does_not_use():
    loaded = loaded_by("import capstan\ncapstan.Cluster.simulated().close()")
    assert "nodes.kubelet.component" in loaded
    assert loaded & set(FOR_LATER) == set()
    assert needless(loaded) == set()


def test_a_simulated_run_does_without_the_world_of_processes():
    loaded = loaded_by("import capstan\ncapstan.run('failover-off', world='sim')")
    assert "nodes.kubelet.podworker" in loaded
    assert needless(loaded) == set()


def test_a_simulated_failover_and_its_explanation_do_without_the_world_of_processes():
    story = """
import capstan
labels = {"app": "web"}
pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "nginx"}]}}
spec = {"replicas": 2, "selector": {"matchLabels": labels}, "template": pod}
with capstan.Cluster.simulated(seed=3, workers=2) as cluster:
    cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec})
    cluster.wait("pods app=web ready = 2")
    with cluster.isolate("leader:store"):
        cluster.sleep(1)
    cluster.poweroff("worker-1")
    cluster.wait("pods app=web on worker-0 ready = 2")
    assert "worker-1 lost power" in cluster.why("deployment/web").headline
"""
    # An option such as `workers` is read by the table of all options of `up`, which imports these two.
    assert needless(loaded_by(story)) <= {"cluster.proc.log_levels", "cluster.proc.machine_resolver"}


def test_the_process_of_a_simulated_cluster_loads_no_library_of_real_ones_before_kubectl_asks():
    loaded = loaded_by("import capstan.simulation.server.process")
    assert loaded & {"zmq", "uvloop", "aiohttp", "cryptography", "jwt", "psutil", "yaml"} == set()


def test_simulated_traffic_does_without_the_sockets_of_the_real_data_path():
    loaded = loaded_by("import nodes.network.datapath.computed")
    assert "nodes.network.datapath.simulated" in loaded
    # The router takes one constant from there.
    assert needless(loaded) <= {"cluster.proc.netns", "cluster.proc.netns.client"}


@pytest.mark.parametrize("planted", ["cluster.proc.disk.paths", "resource"])
def test_a_planted_import_of_the_world_of_processes_is_found(planted):
    assert planted in needless(loaded_by(f"import {planted}"))


def test_short_commands_and_the_fork_server_do_without_psutil():
    program = """
import cluster.proc.__main__
from capstan.cli.main import cli
for name in ("get", "status", "why", "down"):
    assert cli.get_command(None, name)
"""
    assert "psutil" not in loaded_by(program)


def test_the_names_of_unused_modules_exist():
    assert loaded_by(f"for name in {(*FOR_PROCESSES, *FOR_LATER)}: __import__(name)")


def test_the_fork_server_has_what_components_import_late():
    loaded = loaded_by("from cluster.topology import MODULES\nfor name in MODULES: __import__(name)")
    late = {
        *(f"nodes.kubelet.{name}" for name in ("podworker", "storage.recovery")),
        *(f"nodes.runtime.{name}" for name in ("container_runtime", "process", "simulated.program", "volume_folders")),
        *("nodes.proxy.health", "cluster.proc.network.link", "cluster.supervisor.control_protocol"),
        "email.utils",
    }
    assert late - loaded == set()


def test_a_seed_gives_the_same_journal_whatever_was_imported_before():
    story = """
import capstan
with capstan.Cluster.simulated(seed=3) as cluster:
    spec = {"containers": [{"name": "web", "image": "nginx"}]}
    cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec})
    cluster.isolate("leader:store")
    cluster.sleep(2)
    print(cluster._async._running.context.world.digest())
"""
    everything = f"for name in {(*FOR_PROCESSES, *FOR_LATER)}: __import__(name)"
    assert output_of(story) == output_of(everything + story)
