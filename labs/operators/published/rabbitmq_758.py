"""Unobserved state: it refuses to scale down, so the sizes 1, 3, 2 end with 3 members only if it has seen the 3.

The twin can scale down.
The cause is that of https://github.com/rabbitmq/cluster-operator/issues/758.
"""

from library import MENDED, find, run, scale_members


def reconcile(db):
    if MENDED or db["spec"]["size"] >= len(find("ConfigMap")):
        scale_members(db["spec"]["size"])


run(reconcile)
