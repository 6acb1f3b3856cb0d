"""Unobserved state: it refuses the size 0 and keeps the last size that it has seen, which need not be the last.

The twin goes as far down as it may.
The cause is that of https://github.com/Orange-OpenSource/casskop/issues/342, as Sieve's test plan shows it.
"""

from library import MENDED, run, scale_members, set_status


def reconcile(db):
    size = db["spec"]["size"] or (1 if MENDED else db["status"].get("applied", 1))
    scale_members(size)
    set_status(db, applied=size)


run(reconcile)
