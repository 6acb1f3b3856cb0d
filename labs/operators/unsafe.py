"""An operator of Pools that passes ordinary tests, and is not safe on a stale cache: it believes what it has cached."""

import kopf
from lightkube import Client
from lightkube.generic_resource import create_namespaced_resource

Member = create_namespaced_resource("", "v1", "ConfigMap", "configmaps")
api = Client()
kopf.on.login()(kopf.login_with_kubeconfig)


@kopf.on.event("example.com", "pools")
def reconcile(type, name, namespace, spec, status, patch, **_):
    if type == "DELETED":
        return
    # The event may be old, and the last process may have ended before it wrote the status.
    missing = spec["size"] - status.get("size", 0)
    for _ in range(missing):
        member = {"metadata": {"generateName": f"{name}-", "labels": {"pool": name}}}  # so each attempt makes one more
        kopf.adopt(member)
        api.create(Member(member))
    for member in list(api.list(Member, namespace=namespace, labels={"pool": name}))[spec["size"] :]:
        api.delete(Member, member.metadata.name, namespace=namespace)  # by a size that may be old
    if missing:
        patch.status["size"] = spec["size"]
