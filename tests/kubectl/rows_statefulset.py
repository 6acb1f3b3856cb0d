"""Rows about StatefulSets and ReplicationControllers at work. Data only."""

from tests.kubectl.row import Row, row, until

SET = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  serviceName: web
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {terminationGracePeriodSeconds: 1, containers: [{name: main, image: "nginx:1.27"}]}
"""
CONTROLLER = """
apiVersion: v1
kind: ReplicationController
metadata: {name: old}
spec: {replicas: 2, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: main, image: nginx}]}}}
"""
DONE = "partitioned roll out complete: 2 new pods have been updated"

FILE = "scenarios/manifests/statefulset-web.yaml"
IMAGES = "get pods -l app=web -o custom-columns=NAME:.metadata.name,IMAGE:.spec.containers[0].image"
NAMES = "get pods -l app=web -o name"
OWNERS = "get pods -l app=web -o jsonpath={.items[*].metadata.ownerReferences[*].kind}"


def partition(number: int) -> str:
    return (
        f"""patch statefulset web -p '{{"spec":{{"updateStrategy":{{"rollingUpdate":{{"partition":{number}}}}}}}}}'"""
    )


WALK_THROUGH = (
    row(f"apply -f {FILE}", "statefulset.apps/web created"),
    row("rollout status statefulset/web", "partitioned roll out complete: 3 new pods have been updated"),
    row("scale statefulset web --replicas=5", "statefulset.apps/web scaled"),
    until(NAMES, "pod/web-3\npod/web-4"),
    row("scale statefulset web --replicas=3", "statefulset.apps/web scaled"),
    until(NAMES, r"\Apod/web-0\npod/web-1\npod/web-2\n\Z"),
    row(partition(2), "statefulset.apps/web patched"),
    row("set image statefulset/web nginx=nginx:1.28", "statefulset.apps/web image updated"),
    row("rollout status statefulset/web", "partitioned roll out complete: 1 new pods have been updated"),
    row("delete pod web-0 --wait=false", 'pod "web-0" deleted'),
    until("get pod web-0 -o jsonpath={.metadata.deletionTimestamp}:{.status.phase}", r"\A:Running"),
    until("get statefulset web", r"^web +3/3 "),
    row(IMAGES, r"^web-0 +nginx:1.27", r"^web-1 +nginx:1.27", r"^web-2 +nginx:1.28"),
    row(partition(0), "statefulset.apps/web patched"),
    row("rollout status statefulset/web", "partitioned roll out complete: 3 new pods have been updated"),
    row("delete statefulset web --cascade=orphan", 'statefulset.apps "web" deleted'),
    until(NAMES, r"\Apod/web-0\npod/web-1\npod/web-2\n\Z"),
    row(f"apply -f {FILE}", "statefulset.apps/web created"),
    until(OWNERS, r"\AStatefulSet StatefulSet StatefulSet\Z"),  # a pod that is not yet adopted would stay
    row("delete statefulset web", 'statefulset.apps "web" deleted'),
    until(NAMES, r"\A\Z|No resources found"),
)
"""docs/course/kubernetes-lessons.md shows these commands, without the looks between."""

STATEFUL_SETS: dict[str, tuple[Row, ...]] = {
    "statefulsets": (
        row("apply -f -", "statefulset.apps/web created", stdin=SET),
        row("rollout status sts/web --timeout=2m", DONE),
        row("get sts", r"^web +2/2 +\S+$"),
        row("get pods -l app=web -o name", r"\Apod/web-0\npod/web-1\n\Z"),
        row("get pods -l apps.kubernetes.io/pod-index=1 -o name", r"\Apod/web-1\n\Z"),
        until("describe sts web", r"^Pods Status: +2 Running / 0 Waiting / 0 Succeeded / 0 Failed",
            "statefulset-controller +create Pod web-1 in StatefulSet web successful"),
        row("get controllerrevisions", r"^web-\w+ +statefulset.apps/web +1 "),
        row("set image sts/web main=nginx:1.28", "statefulset.apps/web image updated"),
        row("rollout status sts/web --timeout=2m", DONE),
        row("rollout history sts/web", r"^1 +<none>", r"^2 +<none>"),
        row("rollout undo sts/web", "statefulset.apps/web rolled back"),
        row("rollout status sts/web --timeout=2m", DONE),
        row("get pods -l app=web -o jsonpath={..image}", "nginx:1.27"),
        row("rollout restart sts/web", "statefulset.apps/web restarted"),
        row("rollout status sts/web --timeout=2m", DONE),
        row("scale sts web --replicas=1", "statefulset.apps/web scaled"),
        row("wait --for=delete pod/web-1 --timeout=2m"),
        row("delete sts web --cascade=orphan", 'statefulset.apps "web" deleted'),
        row("get pod web-0", r"^web-0 +1/1 +Running"),
        row("apply -f -", "statefulset.apps/web created", stdin=SET),
        row("wait --for=jsonpath={.status.readyReplicas}=2 sts/web --timeout=2m", "condition met"),
        row("delete sts web", 'statefulset.apps "web" deleted'),
    ),
    "replicationcontrollers": (
        row("create -f -", "replicationcontroller/old created", stdin=CONTROLLER),
        until("get rc", r"^old +2 +2 +2 "),
        until("describe rc old", r"^Pods Status: +2 Running", "replication-controller +Created pod: old-"),
        row("scale rc old --replicas=1", "replicationcontroller/old scaled"),
        until("get rc", r"^old +1 +1 +1 "),
        row("delete rc old", 'replicationcontroller "old" deleted'),
    ),
}  # fmt: skip
