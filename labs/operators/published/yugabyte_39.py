"""Unobserved state: it checks the replication factor only when it scales down, so it may stay below that factor.

The twin always keeps at least so many members.
The cause is that of https://github.com/yugabyte/yugabyte-operator/issues/39.
"""

from library import MENDED, find, run, scale_members


def reconcile(db):
    size, factor = db["spec"]["size"], db["spec"]["replicationFactor"]
    if MENDED:
        scale_members(max(size, factor))
    elif size >= factor or size >= len(find("ConfigMap")):
        scale_members(size)


run(reconcile)
