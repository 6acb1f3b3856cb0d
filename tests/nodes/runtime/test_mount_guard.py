"""A container that would take a folder of the machine for its volume does not start."""

import asyncio
import os

import pytest

from cluster.world.interface import eventually
from nodes.kubelet import component
from nodes.runtime.interface import ContainerKey, ContainerSpec, Mount, RuntimeFailure
from nodes.runtime.mount_guard import SERVICE_ACCOUNT, names_path, refuse_machine_paths
from nodes.runtime.process import ProcessRuntime
from nodes.runtime.simulated.runtime import SimulatedRuntime
from tests.nodes.kubelet.test_component import Bench, play

KEY = ContainerKey("u-1", "main", 0)


def test_a_path_is_named_in_whole_components() -> None:
    env = {"ROOT": "/", "EMPTY": "", "OTHER": "/var"}
    for text in (
        "/data", "/data/", "rm -f /data/*", "rm -r /data*", "//data", "/./data/a/b", "--dir=/data", "-o/data/x",
        "cd '/data';ls", 'open(f"/data/{n}")', "echo 1 >/data/x", "/bin:/data/bin", "file:///data", "${DIR:-/data}",
        "sqlite:////data/db", "a\n/data", '["/data"]', "$ROOT/data", '"${ROOT}"data', "$EMPTY/data",
    ):  # fmt: skip
        assert names_path(text, "/data", env), text
    for text in (
        "data", "data/x", "./data", "../data", "~/data", "/database", "/data.bak", "/data-1", "/var/data", "/a-b/data",
        "$HOME/data", "${HOME}/data", '"$HOME"/data', "$(pwd)/data", '"$(pwd)"/data', "$OTHER/data", "http://data/x",
        "http://web:80/data",
    ):  # fmt: skip
        assert not names_path(text, "/data", env), text
    assert names_path(r"rm /my\ files/a", "/my files", {})
    assert names_path("rm $TOP/pages/*", "/home/me/pages", {"TOP": "/home/me"})


def test_only_a_mount_path_that_the_machine_has_is_refused(tmp_path, monkeypatch) -> None:
    def refused(mount: str, word: str, **more) -> bool:
        spec = ContainerSpec(KEY, "default", "web", "busybox", mounts=(Mount("v", mount),), **more)
        try:
            refuse_machine_paths(spec, ("ls", word), {})
        except RuntimeFailure:
            return True
        return False

    here = str(tmp_path)
    for mount in (here, here + "/", "/" + here, here[1:]):
        assert refused(mount, f"{here}/not/there")
    assert not refused(f"{here}/absent", f"{here}/absent")
    assert not refused(here, ".", working_dir=here), "the runtime puts workingDir below HOME"
    monkeypatch.setattr(os.path, "lexists", lambda path: True)
    assert not refused(SERVICE_ACCOUNT, f"{SERVICE_ACCOUNT}/token")


def test_the_process_runtime_refuses_before_it_makes_anything(tmp_path) -> None:
    runtime = ProcessRuntime("worker-0", str(tmp_path / "no.sock"), str(tmp_path / "root"))
    mounts = (Mount("v", str(tmp_path)),)
    spec = ContainerSpec(KEY, "default", "web", "busybox", env={"URL": f"{tmp_path}?password=x"}, mounts=mounts)
    with pytest.raises(RuntimeFailure, match="its variable URL names") as caught:
        asyncio.run(runtime.start(spec))
    assert "password" not in caught.value.message
    assert not (tmp_path / "root" / KEY.pod).exists()


def test_the_pod_says_which_field_names_the_path(tmp_path, monkeypatch) -> None:
    class Guarded(SimulatedRuntime):
        async def start(self, spec):
            refuse_machine_paths(spec, (*spec.command, *spec.args), spec.env)
            return await super().start(spec)

    here, run = str(tmp_path), {"exec": {"command": ["ls", str(tmp_path)]}}
    halves = [{"name": "A", "value": here[:2]}, {"name": "B", "value": here[2:]}]
    key = {"configMapKeyRef": {"name": "paths", "key": "DIR"}}
    cases = {
        "command line": {"args": ["$(A)$(B)"], "env": halves},
        "variable DIR": {"envFrom": [{"configMapRef": {"name": "paths"}}]},
        "variable ONE": {"env": [{"name": "ONE", "valueFrom": key}]},
        **{probe: {probe: run} for probe in ("startupProbe", "readinessProbe", "livenessProbe")},
        **{f"{hook} hook": {"lifecycle": {hook: run}} for hook in ("postStart", "preStop")},
    }
    plain = {"name": "main", "image": "nginx", "volumeMounts": [{"name": "v", "mountPath": here}]}
    naming, volumes = {**plain, "name": "other", "args": [here]}, [{"name": "v", "emptyDir": {}}]

    async def scenario(bench: Bench) -> None:
        await bench.boot()
        paths = {"metadata": {"name": "paths", "namespace": "default"}, "data": {"DIR": here}}
        bench.api.put({"apiVersion": "v1", "kind": "ConfigMap", **paths})
        for number, fields in enumerate(cases.values()):
            bench.pod(f"p{number}", {**plain, **fields}, volumes=volumes)
        bench.pod("init", plain, initContainers=[naming], volumes=volumes)
        bench.pod("debug", plain, ephemeralContainers=[naming], volumes=volumes)
        await eventually(lambda: bench.ready("debug"), within=5)
        await asyncio.sleep(2)
        states = {f"p{number}": (bench.state(f"p{number}"), place) for number, place in enumerate(cases)}
        states["init"] = bench.status("init")["initContainerStatuses"][0], "command line"
        states["debug"] = bench.status("debug")["ephemeralContainerStatuses"][0], "command line"
        events = {event["involvedObject"]["name"]: event["message"] for event in bench.events("Failed")}
        for name, (state, place) in states.items():
            waiting = state["state"]["waiting"]
            assert waiting["reason"] == "CreateContainerError"
            assert f"its {place} names {here}," in waiting["message"]
            assert f"$HOME{here}" in events[name]

    monkeypatch.setattr(component, "SimulatedRuntime", Guarded)
    play(scenario)
