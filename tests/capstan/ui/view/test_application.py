"""What the page says of the application: objects, zones, answers, and the headline over them."""

import pytest

from capstan.ui.requests import Destination, destination, judge
from capstan.ui.view import objects
from capstan.ui.view.application import Answer
from capstan.ui.view.network import Fault
from cluster.base.errors import UsageError
from cluster.client.cache import Cache
from cluster.faults.rules import Partition
from tests.capstan.ui.view.test_picture import M0, M1, M2, W0, cluster

READY = {"conditions": [{"type": "Ready", "status": "True"}]}
RULE = {"host": "*.shop.test", "http": {"paths": [{"path": "/cart", "backend": {"service": {"name": "api"}}}]}}
SERVED = {"loadBalancer": {"ingress": [{"ip": "127.1.2.9"}]}}


def made(kind, name, spec=None, status=None, owner="", namespace="shop", **fields):
    owners = [dict(zip(("kind", "name"), owner.split("/"), strict=True), controller=True)] if owner else []
    metadata = {"name": name, "namespace": namespace, "ownerReferences": owners}
    return {"kind": kind, "metadata": metadata, "spec": spec or {}, "status": status or {}, **fields}


def pod(waiting="", image_id="sha256:1", owner="ReplicaSet/api-1", **fields):
    state = {"waiting": {"reason": waiting}} if waiting else {"running": {}}
    container = {"name": "main", "image": "api:2", "imageID": image_id, "state": state, "ready": not waiting}
    status = {"phase": "Pending" if waiting else "Running", "containerStatuses": [container]}
    spec = {"containers": [{"name": "main", "image": "api:2"}]}
    return made("Pod", "api-1-a", spec, status | ({} if waiting else READY), owner, **fields)


def deployment(ready):
    owned = made("ReplicaSet", "api-1", {"replicas": 1}, {"readyReplicas": ready}, "Deployment/api")
    return [made("Deployment", "api", {"replicas": 1}, {"readyReplicas": ready}), owned]


def service(ready, others=0, name="api", namespace="shop"):
    addresses = [{"ip": f"127.1.3.{n}", "targetRef": {"name": "api-1-a"}} for n in range(ready + others)]
    subsets = [{"addresses": addresses[:ready], "notReadyAddresses": addresses[ready:]}]
    spec = {"clusterIP": "127.1.2.3", "ports": [{"port": 53, "protocol": "UDP"}, {"port": 80}]}
    return [made("Service", name, spec, namespace=namespace), made("Endpoints", name, subsets=subsets)]


def showing(*found):
    picture = cluster()
    for obj in found:
        picture.api_object(1, obj["kind"], obj)
    picture.take_changes()
    return picture


@pytest.mark.parametrize(
    ("found", "words"),
    [
        ([*deployment(1), pod(), *service(1)], ""),
        (
            [*deployment(0), pod("ImagePullBackOff")],
            "Deployment shop/api needs attention: 0/1 ready, ImagePullBackOff.",
        ),
        ([*deployment(1), pod("CrashLoopBackOff")], "Deployment shop/api needs attention: CrashLoopBackOff."),
        (
            [*deployment(1), pod(image_id="placeholder://api")],
            "Deployment shop/api runs a placeholder instead of its image.",
        ),
        (service(0), "Service shop/api needs attention: no endpoints."),
        (service(1, 1), "Service shop/api needs attention: 1 of 2 endpoints ready."),
        ([made("Ingress", "in", {"rules": [RULE]})], "Ingress shop/in needs attention: no controller serves it."),
        (
            [made("Ingress", "in", {"rules": [RULE]}, SERVED)],
            "Ingress shop/in needs attention: there is no Service api.",
        ),
        ([made("Ingress", "in", {"rules": [RULE]}, SERVED), *service(1)], ""),
        ([made("PersistentVolumeClaim", "data"), made("Job", "sum")], ""),
        ([made("Pod", "try", {"containers": []}, {"phase": "Failed"}, "Job/sum")], ""),
        (
            [pod("ErrImagePull", owner="", namespace="kube-system"), *service(0)],
            "Service shop/api needs attention: no endpoints. 1 more object needs attention.",
        ),
    ],
)
def test_the_headline_is_green_only_over_a_sound_application(found, words):
    picture = showing(*found)
    assert picture.values["headline"]["text"] == f"store-0 leads the store. {words}".strip()
    assert picture.values["headline"]["tone"] == ("unknown" if words else "ok")
    for obj in found:
        picture.api_object(2, obj["kind"], obj, gone=True)
    picture.take_changes()
    assert picture.values["headline"]["tone"] == "ok"
    assert not [key for key in picture.values if key.startswith("object/")]


def test_owners_in_a_circle_are_named_once():
    pair = [made("ReplicaSet", a, {"replicas": 1}, owner=f"ReplicaSet/{b}") for a, b in ("ab", "ba")]
    assert "needs attention: 0/1 ready" in showing(*pair).values["headline"]["text"]


def test_ingresses_and_claims_are_drawn_and_saved():
    claim = made(
        "PersistentVolumeClaim", "data", {"volumeName": "v"}, {"phase": "Bound", "capacity": {"storage": "1Gi"}}
    )
    values = showing(claim, made("Ingress", "in", {"rules": [RULE]}, SERVED), *service(1)).values
    assert values["object/PersistentVolumeClaim/shop/data"]["status"] == "Bound, 1Gi"
    assert values["object/Ingress/shop/in"]["status"] == "*.shop.test/cart → api"
    assert objects.manifests([claim])[0]["spec"] == {}


def test_a_service_with_ready_endpoints_that_does_not_answer_is_not_green():
    picture, key = showing(*service(2)), "object/Service/shop/api"
    assert (picture.values[key]["status"], "answers" in picture.values[key]) == ("2 of 2 endpoints ready", False)
    picture.answered("Service/shop/api", [Answer(W0, "HTTP 200", "ok"), Answer("worker-1", "HTTP 500", "fail")])
    assert "2 of 2 endpoints ready; HTTP 500 for 1 of 2 nodes" in picture.take_changes()["headline"]["text"]
    picture.answered("Service/shop/api", None)
    assert picture.take_changes()["headline"]["tone"] == "ok"


@pytest.mark.parametrize(
    ("data", "pretends", "tone"),
    [
        (b"HTTP/1.1 200 OK", False, "ok"),
        (b"HTTP/1.0 302 Found", False, "ok"),
        (b"HTTP/1.1 200 OK", True, "unknown"),
        (b"HTTP/1.1 404 no rule", False, "unknown"),
        (b"HTTP/1.1 503 x", False, "fail"),
        (b"-ERR", False, "unknown"),
        (b"", False, "fail"),
    ],
)
def test_only_a_successful_answer_of_a_real_program_is_green(data, pretends, tone):
    assert judge(data, pretends=pretends)[1] == tone


class Objects(Cache):
    def __init__(self, *found):
        self.found = {objects.object_id(obj["kind"], obj): obj for obj in found}

    def get(self, kind, namespace, name):
        return self.found.get(f"{kind}/{namespace}/{name}")


def test_requests_go_to_the_first_tcp_port_or_the_first_rule():
    found = [*service(1), pod(image_id="placeholder://api"), made("Ingress", "in", {"rules": [RULE]})]
    assert destination("Service/shop/api", Objects(*found)) == Destination("127.1.2.3", 80, "127.1.2.3", "/", True)
    with pytest.raises(UsageError, match="no controller"):
        destination("Ingress/shop/in", Objects(*found))
    found.append(service(1, name="kube-ingress", namespace="kube-system")[0])
    assert destination("Ingress/shop/in", Objects(*found)) == Destination(
        "127.1.2.3", 80, "any.shop.test", "/cart", True
    )


@pytest.mark.parametrize("id", ["Service/shop/members", "Service/shop/gone", "Pod/shop/api-1-a", "Service", ""])
def test_no_request_goes_to_what_has_no_address(id):
    headless = made("Service", "members", {"clusterIP": "None", "ports": [{"port": 80}]})
    with pytest.raises(UsageError):
        destination(id, Objects(headless, pod()))


@pytest.mark.parametrize(("other", "words"), [("b", "Zone a is cut off."), ("a", "worker-0 is cut off.")])
def test_a_cut_zone_is_called_by_its_name(other, words):
    picture = cluster()
    picture.host(0, "kubelet-1", "worker-1", "running")
    for name, zone in ((W0, "a"), ("worker-1", other)):
        metadata = {"name": name, "labels": {"topology.kubernetes.io/zone": zone}}
        picture.api_object(1, "Node", {"metadata": metadata, "status": READY})
    picture.faults(1, [Fault("f", "the cut", "cut", (Partition((W0,), (M0, M1, M2, "worker-1")),))])
    assert picture.take_changes()["headline"]["text"].startswith(words)
    assert picture.values["object/Node//worker-0"]["zone"] == "a"
