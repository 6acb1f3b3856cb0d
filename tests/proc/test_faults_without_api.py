"""A command finds the pod that its fault names in every kind of outage, although it has no cache of its own."""

import pytest

from tests.proc.test_simulated_cluster import simulated

pytestmark = pytest.mark.proc


@pytest.mark.parametrize("outage", ["poweroff masters", "poweroff master-0 master-1", "kill kind:apiserver"])
def test_a_pod_crashes_and_is_restarted_during_an_outage(tmp_path, outage):
    with simulated(tmp_path) as shell:
        shell.run("create", "deployment", "web", "--image", "nginx")
        shell.run("time", "step", "5s")
        shell.run(*outage.split())
        shell.run("restart", "pods:app=web")
        shell.run("heal", "--all")
        shell.run("time", "step", "30s")
        (pod,) = shell.data("get", "pods")["items"]
        assert pod["status"]["containerStatuses"][0]["restartCount"] == 1
