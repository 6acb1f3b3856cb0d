"""Cases that a seed makes from the base objects: one field is changed in a create, an update or a status update."""

from pathlib import Path
from random import Random
from urllib.parse import quote

import yaml

from tests.differential.cases import ABSENT, APPLY, MERGE, Case, Fixture, Step, edited
from tests.differential.changes import Changes, places

NAMESPACE = "shop"
DRY = "?dryRun=All"
RATES = {"create": 3.2, "update": 0.9, "status": 2.0}
"""The changes that are drawn for each field of a base object, on average."""
SETTLED = {"CustomResourceDefinition": '"Established", "status": "True"|"True", "type": "Established"'}
SETTLED |= {"FlowSchema": '"Dangling"'}
"""Kubernetes' apiserver itself writes the status of these kinds, a moment after their creation."""
TEMPLATES = {kind: ("spec", "template", "spec") for kind in ("Deployment", "DaemonSet", "StatefulSet", "ReplicaSet")}
TEMPLATES |= {"PodTemplate": ("template", "spec")}


def load(path):
    return [obj for obj in yaml.load_all(path.read_text(), getattr(yaml, "CSafeLoader", yaml.SafeLoader)) if obj]


def load_bases():
    return [obj for path in sorted(Path(__file__).with_name("bases").glob("*.yaml")) for obj in load(path)]


def namespace_steps(name, account="builder"):
    """Returns the steps that create a namespace with the accounts that pods use."""
    accounts = f"/api/v1/namespaces/{name}/serviceaccounts"
    made = [("/api/v1/namespaces", name), (accounts, "default"), (accounts, account)]
    return tuple(Step("POST", url, {"metadata": {"name": each}}, is_compared=False) for url, each in made)


_PROBE = {"priorityClassName": "high", "runtimeClassName": "sandbox", "containers": [{"name": "a", "image": "a"}]}
ENVIRONMENT = (
    *namespace_steps(NAMESPACE),
    Step("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": "high"}, "value": 1000}),
    Step("POST", "/apis/node.k8s.io/v1/runtimeclasses", {"metadata": {"name": "sandbox"}, "handler": "runsc"}),
    # Admission reads the classes from a cache.
    Step(
        "POST",
        f"/api/v1/namespaces/{NAMESPACE}/pods{DRY}",
        {"metadata": {"name": "a"}, "spec": _PROBE},
        until='"priority": 1000',
    ),
)
"""These steps run once on each server, before the first case."""


def collection_of(schemas, obj, namespace=NAMESPACE):
    return schemas.resource(obj).collection.format(namespace=namespace)


def stored(schemas, base, *, purpose, with_status=False, by_apply=False):
    """Returns the URL of the base object in a namespace of its own, and the fixture that creates it there."""
    name = base["metadata"]["name"]
    namespace = f"{purpose}-{base['kind']}-{name}".lower().replace(".", "-").replace(":", "-")[:63]
    collection = collection_of(schemas, base, namespace)
    url = f"{collection}/{quote(name)}"
    setup = [*namespace_steps(namespace)] if namespace in collection else []
    obj = edited(base, (("status",), ABSENT))
    if base["kind"] == "Event":
        obj = edited(obj, (("regarding" if "regarding" in obj else "involvedObject", "namespace"), namespace))
    applied = Step("PATCH", f"{url}?fieldManager=first", obj, {"content-type": APPLY})
    setup.append(applied if by_apply else Step("POST", collection, obj))
    if base["kind"] in SETTLED:
        setup.append(Step("GET", url, until=SETTLED[base["kind"]]))
    elif with_status:
        setup.append(Step("PUT", f"{url}/status", edits=((("status",), base["status"]),)))
    return url, Fixture(tuple(setup), removal(url, base["kind"]))


def removal(url, kind):
    """Returns the steps that remove an object whatever its finalizers are."""
    steps = [Step("DELETE", f"{url}?gracePeriodSeconds=0", is_compared=False)]
    if kind == "Namespace":
        steps.append(Step("PUT", f"{url}/finalize", {"metadata": {"name": url.rpartition("/")[2]}}, is_compared=False))
    if kind != "CustomResourceDefinition":
        steps.append(Step("PATCH", url, {"metadata": {"finalizers": None}}, {"content-type": MERGE}, is_compared=False))
    return (*steps, Step("GET", url, until='"code": 404', is_compared=False))


class Generator:
    """Makes the cases of one seed. `size` scales their number."""

    def __init__(self, schemas, seed, size=1.0):
        self.schemas, self.seed, self.size = schemas, seed, size
        bases = load_bases()
        self._changes = Changes(schemas, bases)
        self.bases = [*bases, *self._with_other_templates(bases)]

    def rng(self, *purpose):
        """Returns a generator for one purpose, so that a new base object leaves the other cases as they are."""
        return Random(repr((self.seed, *purpose)))

    def _with_other_templates(self, bases):
        """Yields workloads whose templates have the spec of one of the pods."""
        pods = [base["spec"] for base in bases if base["kind"] == "Pod" and "restartPolicy" not in base["spec"]]
        for kind, path in TEMPLATES.items():
            rng = self.rng(kind)
            base = rng.choice([base for base in bases if base["kind"] == kind])
            yield edited(base, (path, rng.choice(pods)), (("metadata", "name"), "borrowed"))

    def draw(self, purpose, base, rate, *, of_status=False, labels=()):
        """Yields a place, a label and a value for each change of the base object."""
        name = base["metadata"].get("name")
        for place in places(self.schemas, base, self.schemas.of(base)):
            if (place.path[0] == "status" and len(place.path) > 1) == of_status:
                rng = self.rng(purpose, base["kind"], name, place.path)
                expected = rate * self.size * _weight(place) * (0.3 if name == "borrowed" else 1)
                if count := int(expected + rng.random()):
                    yield from ((place, *change) for change in self._changes.draw(place, rng, count, labels))

    def creates(self, base):
        kind, name = base["kind"], base["metadata"].get("name", "")
        url = collection_of(self.schemas, base) + DRY
        obj = edited(base, (("status",), ABSENT))
        yield Case("create", kind, "", "unchanged", (Step("POST", url, obj),), origin=name)
        for place, label, value in self.draw("create", obj, RATES["create"]):
            step = Step("POST", url, edited(obj, (place.path, value)))
            yield Case("create", kind, place.name, describe(label, value), (step,), origin=name)

    def updates(self, base):
        if not self.schemas.resource(base).is_stored:
            return
        kind, name = base["kind"], base["metadata"]["name"]
        with_status = "status" in base and self.rng("update", kind, name).random() < 0.5
        url, fixture = stored(self.schemas, base, purpose="update", with_status=with_status)
        yield Case("update", kind, "", "read", (Step("GET", url),), fixture, name)
        yield Case("update", kind, "", "unchanged", (Step("PUT", url + DRY, edits=()),), fixture, name)
        for place, label, value in self.draw("update", edited(base, (("status",), ABSENT)), RATES["update"]):
            step = Step("PUT", url + DRY, edits=((place.path, value),))
            yield Case("update", kind, place.name, describe(label, value), (step,), fixture, name)

    def statuses(self, base):
        if "status" not in base:
            return
        kind, name = base["kind"], base["metadata"]["name"]
        with_status = self.rng("status", kind, name).random() < 0.5
        url, fixture = stored(self.schemas, base, purpose="status", with_status=with_status)
        url, status = f"{url}/status{DRY}", (("status",), base["status"])
        yield Case("status", kind, "", "unchanged", (Step("PUT", url, edits=(status,)),), fixture, name)
        inside = self.draw("status", base, RATES["status"], of_status=True)
        for place, label, value in (*inside, *self.draw("beside status", base, 0.05)):
            step = Step("PUT", url, edits=(status, (place.path, value)))
            yield Case("status", kind, place.name, describe(label, value), (step,), fixture, name)


def _weight(place):
    """Returns less than 1 for places that recur in many base objects."""
    if place.path == ("metadata", "name"):
        return 2
    if place.value != ABSENT:
        return 1
    if "ObjectMeta" in place.role[0]:
        return 0.15
    return 0.1 if place.role[0].endswith((".Container", ".PodSpec", ".Volume", ".PersistentVolumeSpec")) else 0.5


def describe(label, value):
    text = repr(value)
    return (
        label if value in (ABSENT, None) else f"{label} {text if len(text) < 90 else f'{text[:70]}... ({len(text)})'}"
    )
