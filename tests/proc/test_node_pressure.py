"""Real containers on a node that states less than they use."""

import sys

import pytest
import yaml

from tests.proc.harness import PATIENCE, Shell

pytestmark = pytest.mark.proc


def pod(name, command=None, **limits):
    container = {"name": "app", "image": "nginx", "resources": {"limits": limits}}
    container |= {"image": "busybox", "command": command} if command else {}
    spec = {"containers": [container], "restartPolicy": "Never", "terminationGracePeriodSeconds": 1}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}}, "spec": spec}


def test_a_node_has_the_size_that_it_states(tmp_path):
    def until(condition):
        return {"await": f"pods app={condition} = 1", "within": PATIENCE}

    leak = [sys.executable, "-c", "import time; held = b'x' * (600 << 20); time.sleep(999)"]
    write = ["sh", "-c", "head -c 3000000 /dev/zero > big; sleep 999"]
    objects = [
        pod("safe", cpu="1", memory="32Mi"),
        pod("hog"),
        pod("slow", ["sleep", "999"], **{"ephemeral-storage": "1Gi"}),
    ]
    scenario = {
        "capstan": 1,
        "cluster": {
            "profile": "fast",
            "masters": 1,
            "workers": 1,
            "capacity": {"worker-0": {"memory": "256Mi"}},
            "objects": objects,
        },
        "steadyState": {"within": PATIENCE, "conditions": ["pods app=safe ready = 1"]},
        "timeline": [
            *(until("hog ready"), until("slow ready")),
            {"apply": pod("writer", write, **{"ephemeral-storage": "1Mi"})},
            {"stress": "pod:slow", "disk": "50Gi", "growth": "1Gi"},
            *(until("writer evicted"), until("slow evicted")),
            *({"stress": "pod:hog", "memory": "20Gi"}, until("hog oomkilled")),
            *({"apply": pod("leak", leak)}, until("leak failed")),
        ],
        "duration": "1s",
        "checks": ["faults-hit", "steady-state"],
    }
    (tmp_path / "s.yaml").write_text(yaml.safe_dump(scenario))
    assert "HOLDS" in Shell(tmp_path, "dev").run("run", "s.yaml", "--world", "proc", "--no-report")
