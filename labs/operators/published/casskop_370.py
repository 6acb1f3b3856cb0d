"""Intermediate state: it scales down before it notes that, and then waits for ever for the pod that has left.

The twin takes a missing pod for one that has left.
The cause is that of https://github.com/Orange-OpenSource/casskop/issues/370.
"""

from library import CLAIM, MENDED, delete, ensure, get, patch, run, set_status, stateful_set


def reconcile(db):
    size = db["spec"]["size"]
    members = ensure("StatefulSet", "db", spec=stateful_set(size))
    leaving = get("Pod", f"db-{size}")
    if members["spec"]["replicas"] > size:
        set_status(db, removal="Ongoing")
    if db["status"].get("removal") == "Ongoing" and (leaving or MENDED):
        patch("StatefulSet", "db", spec={"replicas": size})
        set_status(db, removal="Finalizing")
    if db["status"].get("removal") == "Finalizing" and not leaving:
        delete(CLAIM, f"data-db-{size}")
        set_status(db, removal=None)
    if not db["status"].get("removal") and members["status"].get("readyReplicas", 0) == size:
        set_status(db, ready=size)


run(reconcile, ["StatefulSet"])
