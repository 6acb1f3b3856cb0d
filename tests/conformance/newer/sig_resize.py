"""Resizing a running pod. The cgroups are read last, so a failure there means that the API's side was right."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.client import merged
from tests.conformance.newer.expectations import eventually, expect
from tests.conformance.newer.objects import pod, shell
from tests.conformance.newer.routines import start_pod

resize = subject("[sig-node] Pod InPlace Resize Container", kubelet=True)

SINCE = "[MinimumKubeletVersion:1.34]"
BURSTABLE = "burstable pods - extended"
THREE = "guaranteed pods with multiple containers 3 containers -"
READ_LIMITS = (  # in cgroup v2, or else in v1
    "cd /sys/fs/cgroup; cat memory.max cpu.max || "
    "cat memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us"
)


def amounts(millicores=0, mebibytes=0):
    return ({"cpu": f"{millicores}m"} if millicores else {}) | ({"memory": f"{mebibytes}Mi"} if mebibytes else {})


def sized(requests=(), limits=()):
    return {part: amounts(*size) for part, size in (("requests", requests), ("limits", limits)) if size}


def check_resize(api, *steps, replace=False):
    """Each step has the resources of one container, before and after."""
    pods, steps = api.of("Pod"), {f"c{number}": step for number, step in enumerate(steps, 1)}
    started = start_pod(api, "it", pod(*(shell(name=name, resources=before) for name, (before, _) in steps.items())))
    wanted = [{"name": name, "resources": after} for name, (_, after) in steps.items()]
    if replace:
        pods.update(
            "it/resize",
            {"spec": {"containers": list(map(merged, started["spec"]["containers"], wanted, strict=False))}},
        )
    else:
        pods.strategic_patch("it/resize", {"spec": {"containers": wanted}})
    statuses = [each | {"restartCount": 0, "ready": True} for each in wanted]
    status = {
        "observedGeneration": 2,
        "containerStatuses": statuses,
        "qosClass": started["status"]["qosClass"],
        "conditions": lambda found: not any(each["type"].startswith("PodResize") for each in found),
    }
    pods.wait("it", {"spec": {"containers": wanted}, "status": status})
    eventually(lambda: pods.get("it/resize") == pods.get("it"))
    for name, (_, after) in steps.items():
        check_cgroup(api, name, after.get("limits", {}))


def check_cgroup(api, container, limits):
    memory, quota, period = api.shell("it", READ_LIMITS, container).split()
    if "memory" in limits:
        expect(memory, str(int(limits["memory"].removesuffix("Mi")) << 20))
    if "cpu" in limits:  # The kernel's least quota is a millisecond.
        expect(quota, str(max(1000, int(limits["cpu"].removesuffix("m")) * int(period) // 1000)))


@resize(
    f"{THREE} increase cpu & mem on c1, c2, decrease cpu & mem on c3 - net increase {SINCE}",
    (60, 80),
    (60, 80),
    (40, 48),
)
@resize(
    f"{THREE} increase cpu & mem on c1, decrease cpu & mem on c2, c3 - net decrease {SINCE}",
    (60, 80),
    (40, 48),
    (40, 48),
)
@resize(f"{THREE} increase: CPU (c1,c3), memory (c2, c3) ; decrease: CPU (c2) {SINCE}", (60, 64), (40, 80), (60, 80))
def guaranteed(api, *sizes):
    check_resize(api, *((sized((50, 64), (50, 64)), sized(size, size)) for size in sizes))


@resize(f"{BURSTABLE} 6 containers - various operations performed (including adding limits and requests) {SINCE}")
def burstable(api):
    usual = sized((20, 32), (50, 64))
    check_resize(
        api,
        (sized(), sized((20, 32))),
        (sized((20, 32)), sized((20, 32), (50, 0))),
        (sized((20, 0)), sized((20, 32))),
        (usual, sized((30, 48), (60, 80))),
        (usual, sized((10, 16), (40, 64))),
        (usual, usual),
    )


@resize(f"{BURSTABLE} resize with equivalents {SINCE}")
def equivalents(api):
    check_resize(api, (sized((2, 0), (10, 0)), sized((1, 0), (5, 0))))


@resize(f"resize pod via the replace endpoint {SINCE}")
def replaced(api):
    check_resize(api, (sized((50, 64), (50, 64)), sized((60, 80), (60, 80))), replace=True)
