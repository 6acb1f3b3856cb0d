"""Stale state: it sees a pod that is terminating, and deletes the claim of a newer pod with that name.

The twin makes sure that the pod is still the same.
The cause is that of https://github.com/instaclustr/cassandra-operator/issues/407.
"""

from library import CLAIM, MENDED, delete, ensure, find, get, is_deleting, ordinal, patch, run, set_status, stateful_set


def on_cache(cache):
    for name, pod in cache["Pod"].items():
        if is_deleting(pod) and (not MENDED or (get("Pod", name) or pod)["metadata"]["uid"] == pod["metadata"]["uid"]):
            delete(CLAIM, f"data-{name}")


def reconcile(db):
    size = db["spec"]["size"]
    if ensure("StatefulSet", "db", spec=stateful_set(size))["spec"]["replicas"] != size:
        patch("StatefulSet", "db", spec={"replicas": size})
    pods = find("Pod")
    for name in find(CLAIM):
        if ordinal(name) >= size and name.removeprefix("data-") not in pods:
            delete(CLAIM, name)
    if len(pods) == size and all(pod["status"]["phase"] == "Running" for pod in pods.values()):
        set_status(db, ready=size)


run(reconcile, ["Pod"], on_cache)
