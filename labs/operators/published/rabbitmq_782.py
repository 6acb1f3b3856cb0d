"""Intermediate state: it detects a new size by the StatefulSet, which it deletes before it enlarges the claims.

The twin looks at the size of each claim.
The cause is that of https://github.com/rabbitmq/cluster-operator/issues/782.
"""

from library import CLAIM, MENDED, claim, delete, ensure, find, get, patch, run, set_status, stateful_set


def enlarge_claims(resources):
    for name, each in find(CLAIM).items():
        if each["spec"]["resources"] != resources:
            patch(CLAIM, name, spec={"resources": resources})


def reconcile(db):
    data = claim(db["spec"]["storage"], storageClassName="network")
    old = get("StatefulSet", "db")
    if old and old["spec"]["volumeClaimTemplates"][0]["spec"]["resources"] != data["resources"]:
        delete("StatefulSet", "db")  # its templates cannot be changed
        enlarge_claims(data["resources"])
    elif MENDED:
        enlarge_claims(data["resources"])
    if ensure("StatefulSet", "db", spec=stateful_set(1, data))["status"].get("readyReplicas"):
        set_status(db, storage=db["spec"]["storage"])


run(reconcile, ["StatefulSet"])
