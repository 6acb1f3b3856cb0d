"""The programs that default_cluster.py runs on each checkout. They print their seconds of CPU as JSON."""

import json
import sys
import time

_POD = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": "nginx"}]}}
_SPEC = {"replicas": 3, "selector": {"matchLabels": {"app": "web"}}, "template": _POD}
_WEB = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": _SPEC}


def failover(idle_seconds: float, fault_seconds: float) -> dict[str, float]:
    import capstan

    with capstan.Cluster.simulated() as cluster:
        start = time.process_time()
        cluster.apply(_WEB)
        cluster.wait("pods app=web ready = 3")
        began = time.process_time()
        cluster.sleep(idle_seconds)
        cluster.poweroff("worker-1")
        cluster.sleep(fault_seconds)
        cluster.heal()
        cluster.isolate("leader:store")
        cluster.sleep(fault_seconds)
        return {"start": start, "failover": time.process_time() - began}


def hunt(runs: float) -> dict[str, float]:
    """Draws, simulates and judges the first seeds, as a worker of a hunt does."""
    from capstan.campaign.scenario_job import simulate_and_judge
    from capstan.scenario import files

    scenario = files.parse(files.find("hunt/cluster").read_text() + "cluster: {profile: fast}\n", "hunt/cluster")
    began = time.process_time()
    for seed in range(int(runs)):
        simulate_and_judge(scenario, seed)
    return {"run": (time.process_time() - began) / runs}


if __name__ == "__main__":
    name, *numbers = sys.argv[1:]
    values = [float(each) for each in numbers]
    print(json.dumps(failover(*values) if name == "failover" else hunt(*values)))
