"""A kubelet refuses what Kubernetes' kubelet refuses, and respects what others write into a status."""

import asyncio
import copy

import pytest

from capstan.lifecycle.options.options import make_spec
from cluster.base.errors import UsageError
from cluster.world.interface import eventually
from nodes.kubelet.admit import admit_sysctls
from tests.nodes.kubelet.test_component import play


def main(**fields):
    return {"name": "main", "image": "nginx", **fields}


async def outcome(bench, name, *containers, **spec):
    """Returns "Running" for a new pod, or why it has failed."""
    bench.pod(name, *containers, **spec)
    await eventually(lambda: bench.status(name).get("phase") in ("Running", "Failed"), within=2)
    return bench.status(name).get("reason", "Running")


def change(bench, kind, key, edit):
    edit(changed := copy.deepcopy(bench.api.of(kind, key)))
    bench.api.put(changed)


def test_a_host_port_is_given_once_for_each_address_and_protocol():
    def port(**more):
        return main(ports=[{"containerPort": 80, "hostPort": 81, **more}])

    async def scenario(bench):
        await bench.boot()
        assert await outcome(bench, "local", port(hostIP="127.0.0.1")) == "Running"
        assert await outcome(bench, "node", port(hostIP="127.77.1.1")) == "Running"
        assert await outcome(bench, "udp", port(protocol="UDP")) == "Running"
        await bench.world.crash("kubelet-0")
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(1)
        assert await outcome(bench, "all", port()) == "NodePorts"
        bench.api.drop("Pod", "default/udp")
        assert await outcome(bench, "heir", port(protocol="UDP")) == "Running"

    play(scenario)


def setting(name):
    return {"securityContext": {"sysctls": [{"name": name, "value": "1"}]}}


@pytest.mark.parametrize(
    ("name", "unsafe", "is_allowed"),
    [
        ("kernel/shm_rmid_forced", "", True),
        ("net.core.somaxconn", "", False),
        ("kernel.msgmax", "net.*, kernel.msg*", True),
        ("kernel.msgmax", "kernel.msg", False),
        ("vm.swappiness", "*", False),
    ],
)
def test_which_sysctls_are_allowed(name, unsafe, is_allowed):
    assert (admit_sysctls({"spec": setting(name)}, unsafe) is None) == is_allowed


def test_a_pod_with_a_forbidden_sysctl_fails():
    async def scenario(bench):
        await bench.boot()
        assert await outcome(bench, "a", **setting("kernel.msgmax")) == "SysctlForbidden"
        assert await outcome(bench, "b", **setting("net.core.somaxconn")) == "Running"

    play(scenario)


def test_no_sysctl_of_the_machine_can_be_allowed(tmp_path):
    flags = {"engine": "raft", "profile": "fast", "runtime": "simulated", "zones": "", "subnet": 77}
    with pytest.raises(UsageError, match="in no namespace of a pod"):
        make_spec(tmp_path, masters=1, workers=1, allowed_unsafe_sysctls="net.*,kernel.*", **flags)


@pytest.mark.parametrize(("value", "said"), [("", "missing value for A"), ("/tmp", "'/tmp/x'"), ("a/..", "'a/../x'")])
def test_a_bad_sub_path_expression_waits_until_an_annotation_mends_it(value, said):
    async def scenario(bench):
        def annotate(text):
            change(bench, "Pod", "default/p", lambda pod: pod["metadata"].update(annotations={"a": text}))

        env = [{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "metadata.annotations['a']"}}}]
        mounts = [{"name": "v", "mountPath": "/v", "subPathExpr": "$(A)/x"}]
        bench.pod(
            "p", main(env=env, volumeMounts=mounts), volumes=[{"name": "v", "emptyDir": {}}], restartPolicy="Never"
        )
        annotate(value)
        await bench.boot()
        await eventually(lambda: bench.waits("p") == "CreateContainerConfigError", within=2)
        assert said in bench.state("p")["state"]["waiting"]["message"]
        annotate("a..b")
        await eventually(lambda: bench.ready("p"), within=2)

    play(scenario)


def test_an_init_container_that_awaits_its_turn_says_that_the_pod_initializes():
    async def scenario(bench):
        await bench.boot()
        bench.pod("p", initContainers=[{"name": name, "image": "busybox", "command": ["false"]} for name in "ab"])
        await asyncio.sleep(2)
        assert bench.status("p")["initContainerStatuses"][1]["state"] == {"waiting": {"reason": "PodInitializing"}}

    play(scenario)


def test_an_extended_resource_is_allocatable_while_the_capacity_has_it():
    name = "example.com/dongle"

    async def scenario(bench):
        def allocatable():
            return bench.api.of("Node", "worker-0")["status"]["allocatable"].get(name)

        await bench.boot()
        await asyncio.sleep(1)
        change(bench, "Node", "worker-0", lambda node: node["status"]["capacity"].update({name: "1"}))
        await eventually(lambda: allocatable() == "1", within=1)
        asking = main(resources={"limits": {name: "1"}})
        assert [await outcome(bench, pod, asking) for pod in "ab"] == ["Running", f"OutOf{name}"]
        change(bench, "Node", "worker-0", lambda node: node["status"]["capacity"].pop(name))
        await eventually(lambda: allocatable() is None, within=1)
        await asyncio.sleep(3)
        assert bench.api.calls.count(("node.patch-status", "worker-0")) <= 5

    play(scenario)


def test_a_pod_that_another_has_marked_as_failed_is_stopped_and_never_revived():
    async def scenario(bench):
        await bench.boot()
        await outcome(bench, "p")
        await asyncio.sleep(1)
        written, put = [], bench.api.put
        bench.api.put = lambda obj: written.append(obj) or put(obj)
        change(bench, "Pod", "default/p", lambda pod: pod["status"].update(phase="Failed"))
        await eventually(lambda: "terminated" in bench.state("p")["state"], within=3)
        assert {each["status"]["phase"] for each in written if each["kind"] == "Pod"} == {"Failed"}

    play(scenario)
