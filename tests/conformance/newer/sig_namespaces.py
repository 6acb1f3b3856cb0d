"""Namespaces, and their quotas and limits."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import eventually, exactly, expect, throughout
from tests.conformance.newer.objects import HELD, condition, labelled, pod
from tests.conformance.newer.routines import CONDITIONS, check_operations, check_two_namespaces, check_writes

machinery = subject("[sig-api-machinery]")
scheduling = subject("[sig-scheduling]")


@machinery("Namespaces [Serial] should apply a finalizer to a Namespace")
def finalizer(api):
    namespaces = api.of("Namespace")
    for finalizers in (["kubernetes", "example.com/held"], ["kubernetes"]):
        changed = namespaces.get(api.namespace) | {"spec": {"finalizers": finalizers}}
        api.call("PUT", f"{namespaces.path}/{api.namespace}/finalize", changed)
        expect(namespaces.get(api.namespace)["spec"]["finalizers"], exactly(finalizers))


@machinery("Namespaces [Serial] should apply an update to a Namespace")
def update(api):
    check_writes(api.of("Namespace"), api.namespace, labelled(state="patched"), labelled(state="updated"))


@machinery("Namespaces [Serial] should apply changes to a namespace status")
def status(api):
    expect(api.of("Namespace").get(f"{api.namespace}/status"), {"status": {"phase": "Active"}})
    patch = CONDITIONS[0] | {"metadata": {"annotations": {"patched": "yes"}}}
    check_writes(api.of("Namespace"), f"{api.namespace}/status", patch, CONDITIONS[1])


@machinery("OrderedNamespaceDeletion namespace deletion should delete pod first")
def pods_go_first(api):
    namespaces, pods, maps = api.of("Namespace"), api.of("Pod"), api.of("ConfigMap")
    pods.create("held", pod() | HELD)
    pods.release_afterwards("held")
    maps.create("settings")
    namespaces.delete(api.namespace)
    pods.wait("held", {"metadata": {"deletionTimestamp": bool}})
    namespaces.wait(api.namespace, condition("NamespaceDeletionContentFailure", status=bool))
    throughout(10, lambda: maps.get("settings"), {"metadata": {"deletionTimestamp": None}})
    pods.patch("held", {"metadata": {"finalizers": None}})
    namespaces.wait(api.namespace, None)
    expect(maps.find("settings"), None)


def hard(size):
    return {"hard": {"cpu": str(size), "memory": f"{size}Gi"}}


@machinery("ResourceQuota should apply changes to a resourcequota status")
def quota_status(api):
    quotas = api.of("ResourceQuota")
    quotas.create("it", {"spec": hard(1)})
    expect(quotas.update("it/status", {"status": hard(1)}), {"spec": hard(1), "status": hard(1)})
    expect(quotas.strategic_patch("it", {"spec": hard(2)}), {"spec": hard(2)})
    expect(quotas.patch("it/status", {"status": hard(2)}), {"status": hard(2)})
    expect(quotas.get("it/status"), {"spec": hard(2), "status": hard(2)})
    expect(quotas.patch("it/status", {"spec": hard(3), "status": hard(3)}), {"spec": hard(2), "status": hard(3)})
    # Kubernetes notices it at its next resync, which comes every five minutes.
    eventually(lambda: quotas.get("it"), {"spec": hard(2), "status": hard(2)}, seconds=420)


@machinery("ResourceQuota should manage the lifecycle of a ResourceQuota")
def quota_lifecycle(api):
    check_operations(api, "ResourceQuota", {"spec": hard(1)}, [{"spec": hard(2)}, {"spec": hard(3)}])


@scheduling("LimitRange should list, patch and delete a LimitRange by collection")
def limit_ranges(api):
    fields, change = ({"spec": {"limits": [{"type": "Container", "min": {"cpu": cpu}}]}} for cpu in ("10m", "20m"))
    check_two_namespaces(api, "LimitRange", fields, change)
