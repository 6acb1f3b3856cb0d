"""Draws the manifests of a small application that is healthy on an undisturbed cluster."""

LOST_NODE = ("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")
WEB, AGENT, DB, JOB = "web", "agent", "db", "task"


def draw(random, toleration):
    """`toleration` is the number of seconds for which a pod without its own stays on a lost node."""
    objects = [_deployment(random, toleration), _service()]
    if random.random() < 0.8:
        objects.append(_daemon_set(random, toleration))
    if random.random() < 0.5:
        objects.append(_stateful_set(random, toleration))
    if random.random() < 0.15:
        objects.append(_job(random))
    return objects


def of_stage(random):
    return [_deployment(random, 15), _service(), _daemon_set(random, 15)]


def _manifest(version, kind, name, **spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def _workload(random, kind, name, toleration, **spec):
    container = {"name": name, "image": "nginx", "ports": [{"containerPort": 80}]}
    if random.random() < 0.3:
        container["readinessProbe"] = {"httpGet": {"path": "/", "port": 80}, "periodSeconds": random.choice([1, 2])}
    pod = {
        "containers": [container],
        "tolerations": _tolerations(random, toleration),
        "terminationGracePeriodSeconds": random.choice([1, 2, 30]),
    }
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    return _manifest("apps/v1", kind, name, selector={"matchLabels": {"app": name}}, template=template, **spec)


def _tolerations(random, usual):
    """A pod has none of its own, or one or both of those of a lost node, for some time or for ever."""
    if random.random() < 0.5:
        return []
    keys = random.choice([LOST_NODE, LOST_NODE, LOST_NODE[:1], LOST_NODE[1:]])
    seconds = random.choice([0, 1, round(usual / 3), round(usual / 2), round(usual * 1.5), None])
    limit = {} if seconds is None else {"tolerationSeconds": seconds}
    return [{"key": key, "operator": "Exists", "effect": "NoExecute", **limit} for key in keys]


def _deployment(random, toleration):
    surge, unavailable = random.choice([(1, 0), (0, 1), (1, 1)])
    strategy = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
    return _workload(random, "Deployment", WEB, toleration, replicas=random.randint(1, 3), strategy=strategy)


def _service():
    return _manifest("v1", "Service", WEB, selector={"app": WEB}, ports=[{"port": 80}])


def _daemon_set(random, toleration):
    surge = random.choice([0, 0, 1])
    strategy = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": 1 - surge}}
    return _workload(random, "DaemonSet", AGENT, toleration, updateStrategy=strategy)


def _stateful_set(random, toleration):
    policy = random.choice(["OrderedReady", "OrderedReady", "Parallel"])
    replicas = random.randint(1, 2)
    found = _workload(random, "StatefulSet", DB, toleration, replicas=replicas, podManagementPolicy=policy)
    found["spec"]["serviceName"] = DB
    if random.random() < 0.4:
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        found["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": claim}]
        found["spec"]["template"]["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    return found


def _job(random):
    container = {"name": "task", "image": "busybox", "command": ["sleep", str(random.randint(2, 8))]}
    template = {"metadata": {"labels": {"app": "task"}}, "spec": {"restartPolicy": "Never", "containers": [container]}}
    return _manifest("batch/v1", "Job", JOB, completions=2, ttlSecondsAfterFinished=3, template=template)
