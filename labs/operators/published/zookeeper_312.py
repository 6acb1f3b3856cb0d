"""Stale state: it sees that a Database is being deleted, and deletes the claims of a newer one with that name.

The twin selects claims by the Database's uid.
The cause is that of https://github.com/pravega/zookeeper-operator/issues/312.
"""

from library import CLAIM, MENDED, claim, delete, ensure, find, is_deleting, patch, run


def on_cache(cache):
    db = cache["Database"].get("db")
    if db and is_deleting(db):
        for name in find(CLAIM, f"owner={db['metadata']['uid']}" if MENDED else "app=db"):
            delete(CLAIM, name)
        patch("Database", "db", metadata={"finalizers": [], "resourceVersion": db["metadata"]["resourceVersion"]})


def reconcile(db):
    if not is_deleting(db):
        if not db["metadata"].get("finalizers"):
            patch("Database", "db", metadata={"finalizers": ["example.com/claims"]})
        ensure(CLAIM, "data-db-0", {"owner": db["metadata"]["uid"]}, spec=claim())


run(reconcile, on_cache=on_cache)
