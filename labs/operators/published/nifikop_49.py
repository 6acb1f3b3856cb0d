"""Intermediate state: it writes the new configuration before it notes that the pod has to be restarted.

The twin notes that first.
The cause is that of https://github.com/konpyutaika/nifikop/issues/49.
"""

from library import MENDED, POD, delete, ensure, patch, run, set_status


def reconcile(db):
    data = {"banner": db["spec"]["banner"]}
    if ensure("ConfigMap", "db", data=data)["data"] != data:
        if MENDED:
            set_status(db, outdated=True)
        patch("ConfigMap", "db", data=data)
        set_status(db, outdated=True)
    if db["status"].get("outdated"):
        delete("Pod", "db-0")
    set_status(db, outdated=False)
    ensure("Pod", "db-0", spec={**POD, "terminationGracePeriodSeconds": 0})


run(reconcile)
