"""An operator of Pools that is safe on a stale cache: an event only says where to look, and names are fixed."""

import kopf
from lightkube import ApiError, Client
from lightkube.generic_resource import create_namespaced_resource

Pool = create_namespaced_resource("example.com", "v1", "Pool", "pools")
Member = create_namespaced_resource("", "v1", "ConfigMap", "configmaps")
api = Client(field_manager="pools")
kopf.on.login()(kopf.login_with_kubeconfig)


@kopf.on.event("example.com", "pools")
def reconcile(name, namespace, **_):
    try:
        pool = api.get(Pool, name, namespace=namespace)  # the event may be old
    except ApiError as error:
        if error.status.code == 404:
            return
        raise
    wanted = [f"{name}-{number}" for number in range(pool.spec["size"])]
    for each in wanted:  # doing this twice changes nothing
        member = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": each, "labels": {"pool": name}}}
        kopf.adopt(member, owner=pool)
        api.apply(Member(member))
    for member in api.list(Member, namespace=namespace, labels={"pool": name}):
        if member.metadata.name not in wanted:
            api.delete(Member, member.metadata.name, namespace=namespace)
    # With the resourceVersion that was read: after a conflict another event comes.
    api.replace(Pool.Status({**pool, "status": {"size": len(wanted)}}))
