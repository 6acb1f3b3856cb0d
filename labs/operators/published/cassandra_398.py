"""Unobserved state: it deletes a claim only while it sees its pod terminating, and the pod may be gone before that.

The twin looks for claims that have no pod.
The cause is that of https://github.com/instaclustr/cassandra-operator/issues/398.
"""

from library import CLAIM, MENDED, delete, ensure, find, is_deleting, ordinal, patch, run, set_status, stateful_set


def on_cache(cache):
    for name, pod in cache["Pod"].items():
        if is_deleting(pod) and not MENDED:
            delete(CLAIM, f"data-{name}")


def reconcile(db):
    size = db["spec"]["size"]
    if ensure("StatefulSet", "db", spec=stateful_set(size))["spec"]["replicas"] != size:
        patch("StatefulSet", "db", spec={"replicas": size})
    pods = find("Pod")
    for name in find(CLAIM) if MENDED else ():
        if ordinal(name) >= size and name.removeprefix("data-") not in pods:
            delete(CLAIM, name)
    if len(pods) == size and all(pod["status"]["phase"] == "Running" for pod in pods.values()):
        set_status(db, ready=size)


run(reconcile, ["Pod"], on_cache)
