"""A pod's generation, status and RuntimeClass, and pod templates."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import expect, refused
from tests.conformance.newer.objects import AGNHOST, pod, shell
from tests.conformance.newer.routines import check_operations, start_pod

node = subject("[sig-node]")
generations = subject("[sig-node] Pods Extended (pod generation) Pod Generation", kubelet=True)
runtime = subject("[sig-node] RuntimeClass should")

SINCE = "[MinimumKubeletVersion:1.34]"


def generation(number):
    return {"metadata": {"generation": number}}


def observed(number):
    return generation(number) | {"status": {"observedGeneration": number}}


@generations("custom-set generation on new pods and graceful delete")
def generation_of_a_deleted_pod(api):
    expect(start_pod(api, "it", pod() | generation(77)), generation(1))
    expect(api.of("Pod").delete("it", gracePeriodSeconds=30), generation(2))


@generations(f"issue 500 podspec updates and verify generation and observedGeneration eventually converge {SINCE}")
def many_generations(api):
    start_pod(api, "it", pod())
    for number in range(499):
        api.of("Pod").update("it", {"spec": {"activeDeadlineSeconds": 9000 - number}})
    api.of("Pod").wait("it", observed(500))


@generations(f"pod generation should start at 1 and increment per update {SINCE}")
def only_the_spec_counts(api):
    pods, spec = api.of("Pod"), start_pod(api, "it", pod(initContainers=[shell("true", name="init")]))["spec"]
    steps = [
        ({}, 1),
        ({"spec": {"tolerations": [*spec.get("tolerations", ()), {"key": "new", "operator": "Exists"}]}}, 2),
        ({"spec": {"activeDeadlineSeconds": 9000}}, 3),
        ({"spec": {"containers": [spec["containers"][0] | {"image": AGNHOST}]}}, 4),
        ({"spec": {"initContainers": [spec["initContainers"][0] | {"image": AGNHOST}]}}, 5),
        ({"metadata": {"annotations": {"new": "yes"}}}, 5),
        (generation(1), 5),
    ]
    for change, number in steps:
        expect(pods.update("it", change), generation(number))
        pods.wait("it", observed(number))


@node("Pods should patch a pod status", kubelet=True)
def status(api):
    start_pod(api, "it", pod())
    change = {"metadata": {"annotations": {"patched": "yes"}}, "status": {"reason": "Patched", "message": "By a test."}}
    expect(api.of("Pod").patch("it/status", change), change)


@node("PodTemplates should replace a pod template")
def templates(api):
    check_operations(api, "PodTemplate", {"template": pod()})


@runtime("reject a Pod requesting a non-existent RuntimeClass [NodeConformance]")
def absent_class(api):
    with refused(403, "RuntimeClass"):
        api.of("Pod").create("it", pod(runtimeClassName=api.namespace))


@runtime("reject a Pod requesting a deleted RuntimeClass [NodeConformance]")
def deleted_class(api):
    classes = api.of("RuntimeClass")
    classes.create(api.namespace, {"handler": "runc"})
    classes.delete(api.namespace)
    classes.wait(api.namespace, None)
    absent_class(api)


@runtime("schedule a Pod requesting a RuntimeClass without PodOverhead [NodeConformance]", None, kubelet=True)
@runtime(
    "schedule a Pod requesting a RuntimeClass and initialize its Overhead [NodeConformance]",
    {"cpu": "5m", "memory": "2Mi"},
    kubelet=True,
)
def existing_class(api, overhead):
    api.of("RuntimeClass").create(api.namespace, {"handler": "runc", "overhead": overhead and {"podFixed": overhead}})
    api.of("Pod").create("it", pod(runtimeClassName=api.namespace))
    scheduled = api.of("Pod").wait("it", {"spec": {"nodeName": bool}})
    expect(scheduled["spec"], {"runtimeClassName": api.namespace, "overhead": overhead})
