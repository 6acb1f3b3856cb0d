"""Stale state: an old spec and status agree on a smaller size, so it deletes a claim that is in use again.

The twin first asks the API whether its Database is the newest.
The cause is that of https://github.com/pravega/zookeeper-operator/issues/314.
"""

from library import CLAIM, MENDED, claim, delete, ensure, find, get, ordinal, run, set_status


def on_cache(cache):
    db = cache["Database"].get("db")
    if db and db.get("status", {}).get("ready") == db["spec"]["size"]:
        orphans = [name for name in find(CLAIM) if ordinal(name) >= db["spec"]["size"]]
        if orphans and (not MENDED or get("Database", "db") == db):
            for name in orphans:
                delete(CLAIM, name)


def reconcile(db):
    for number in range(db["spec"]["size"]):
        ensure(CLAIM, f"data-db-{number}", spec=claim())
    set_status(db, ready=db["spec"]["size"])


run(reconcile, on_cache=on_cache)
