"""The parts of which the tests make objects and patterns."""

import base64

AGNHOST = "k8s.gcr.io/e2e-test-images/agnhost:2.21"
BUSYBOX = "docker.io/library/busybox:1.29"
GRPC_SERVER = "k8s.gcr.io/etcd:3.4.13-0"
"""The agnhost of release 1.20 has no gRPC health service, but etcd has."""
HELD = {"metadata": {"finalizers": ["example.com/held"]}}


def shell(script="exec sleep 3600", **fields):
    return {"name": "main", "image": BUSYBOX, "command": ["sh", "-c", script], **fields}


def agnhost(*arguments, port=None, **fields):
    """Returns a container that is ready once it listens on `port`."""
    probe = {"readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 2, "timeoutSeconds": 30}} if port else {}
    return {"name": "main", "image": AGNHOST, "args": list(arguments), **probe, **fields}


def pod(*containers, **spec):
    return {"spec": {"containers": list(containers) or [shell()], "terminationGracePeriodSeconds": 1, **spec}}


def workload(api, **spec):
    return {"spec": {"selector": {"matchLabels": api.labels}, "template": labelled(**api.labels) | pod(), **spec}}


def job(api, template=None, **spec):
    return {"spec": {"template": labelled(**api.labels) | (template or pod(restartPolicy="Never")), **spec}}


def with_image(image):
    """Returns a strategic patch for a workload."""
    return {"spec": {"template": {"spec": {"containers": [{"name": "main", "image": image}]}}}}


def mounting(path):
    """Returns a container's mounts for the volume "data"."""
    return [{"name": "data", "mountPath": path}]


def labelled(**labels):
    return {"metadata": {"labels": labels}}


def named(name):
    return {"metadata": {"name": name}}


def name_of(obj):
    return obj["metadata"]["name"]


def condition(type, **fields):
    return {"status": {"conditions": [{"type": type, "status": "True", **fields}]}}


def encoded(text):
    return base64.b64encode(text.encode()).decode()


READY = condition("Ready")
