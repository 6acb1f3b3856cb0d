"""Intermediate state: it marks a member as joined only right after creating it, and removes only marked members.

The twin marks every member that it wants.
The cause is that of https://github.com/konpyutaika/nifikop/issues/79.
"""

from library import MENDED, create, delete, find, ordinal, run, set_status


def reconcile(db):
    members = find("ConfigMap")
    for name in (f"db-{number}" for number in range(db["spec"]["size"])):
        if name not in members:
            create("ConfigMap", name)
        if name not in members or MENDED:
            set_status(db, **{name: "Joined"})
    for name in list(db["status"]):
        if ordinal(name) >= db["spec"]["size"]:
            delete("ConfigMap", name)
            set_status(db, **{name: None})


run(reconcile)
