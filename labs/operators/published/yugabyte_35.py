"""Stale state: an old spec has TLS turned off, so it deletes the Secret that a newer spec asks for.

The twin first asks the API whether its Database is the newest.
The cause is that of https://github.com/yugabyte/yugabyte-operator/issues/35.
"""

from library import MENDED, delete, ensure, get, run


def on_cache(cache):
    db = cache["Database"].get("db")
    if db and not db["spec"]["tls"] and (not MENDED or get("Database", "db") == db):
        delete("Secret", "db-tls")


def reconcile(db):
    if db["spec"]["tls"]:
        ensure("Secret", "db-tls")


run(reconcile, on_cache=on_cache)
