"""Draws the changes of objects that a user makes on purpose. They may still leave a workload without its pods."""

from cluster.api.kinds import KINDS
from tests.capstan.why.drawn.application import (
    DEDICATED,
    DISK,
    REPLICATED,
    ROLLING,
    Application,
    Path,
    container_path,
    value_at,
)
from tests.capstan.why.drawn.inputs import Draw, Input, apply_field, patch, set_field, strike
from tests.capstan.why.planted.application import Ref, node

RELEASES = {"nginx": ("1.26", "1.27"), "redis": ("7.2", "7.4"), "busybox": ("1.36", "1.37")}


def an_object(app: Application, *kinds: str) -> Ref | None:
    """Draws an object without a mistake, so that the correction of a mistake always finds it as it was left."""
    found = [ref for ref in app.of_kinds(*kinds) if ref not in app.mistaken]
    return app.random.choice(found) if found else None


def _strike_field(app: Application, action: str, ref: Ref, path: Path, value: object) -> Input:
    """The manifest follows the change, or else a later `apply` would take it back."""
    fields = {"object": f"{ref.kind.lower()}/{ref.name}", "namespace": app.namespace, str(path[-1]): value}
    struck = strike(app, action, fields)

    def carry_out() -> None:
        struck.carry_out()
        set_field(app.manifests[ref], path, value)

    return Input(struck.text, carry_out)


def scale(app: Application) -> Input | None:
    if not (ref := an_object(app, *REPLICATED)):
        return None
    replicas = app.manifests[ref]["spec"]["replicas"]
    replicas += app.random.choice([1, 2, 3, *([-1] if replicas > 1 else [])])
    return _strike_field(app, "scale", ref, ("spec", "replicas"), replicas)


def set_image(app: Application) -> Input | None:
    if not (ref := an_object(app, *ROLLING)):
        return None
    path = (*container_path(ref), "image")
    name, _, tag = value_at(app.manifests[ref], path).partition(":")
    release = app.random.choice([each for each in RELEASES[name] if each != tag])
    return _strike_field(app, "setImage", ref, path, f"{name}:{release}")


def roll_out(app: Application) -> Input | None:
    if not (ref := an_object(app, *ROLLING)):
        return None
    path = ("spec", "template", "metadata", "annotations")
    return apply_field(app, ref, path, {"example.com/release": f"r{app.random.randrange(1000)}"})


def add_workload(app: Application) -> Input:
    """The new workload has to start under the faults that are in force."""
    before = set(app.manifests)
    workload = app.draw_workload()
    added = {ref: app.manifests.pop(ref) for ref in list(app.manifests) if ref not in before}

    def carry_out() -> None:
        app.cluster.apply(list(added.values()), app.namespace)
        app.manifests.update(added)

    return Input(f"apply the new {workload}, with {', '.join(ref.kind for ref in added)}", carry_out)


def taint_node(app: Application) -> Input:
    ref = node(app.random.choice(app.workers))
    taint = {"key": DEDICATED, "value": "batch", "effect": app.random.choice(["NoSchedule", "NoExecute"])}

    def set_taints(own: list[dict[str, str]], then: Input | None) -> Input | None:
        # A patch replaces the whole list, in which the controllers have taints too.
        taints = (app.cluster.get("Node", ref.name) or {}).get("spec", {}).get("taints", [])
        others = [each for each in taints if each["key"] != DEDICATED]
        return patch(app, ref, {"spec": {"taints": [*others, *own]}}, then).carry_out()

    removal = Input(f"remove the taint {DEDICATED} from {ref}", lambda: set_taints([], None))
    return Input(f"taint {ref} with {DEDICATED}:{taint['effect']}", lambda: set_taints([taint], removal))


def relabel_node(app: Application) -> Input:
    ref = node(app.random.choice(app.ssd_workers))
    correction = patch(app, ref, {"metadata": {"labels": {DISK: "ssd"}}})
    return patch(app, ref, {"metadata": {"labels": {DISK: "hdd"}}}, correction)


def delete_pods(app: Application) -> Input:
    target = app.random.choice(["", "one of "]) + app.pods_of_a_workload()
    return strike(app, "delete", {"targets": target, **app.random.choice([{}, {"grace": "0s"}])})


def delete_object(app: Application) -> Input | None:
    if not (ref := an_object(app, *KINDS)):
        return None
    manifest = app.manifests[ref]

    def apply_again() -> None:
        app.cluster.apply(manifest, app.namespace)
        app.manifests[ref] = manifest

    def carry_out() -> Input:
        app.cluster.delete(ref.kind, ref.name, ref.namespace)
        del app.manifests[ref]
        return Input(f"apply {ref} again", apply_again)

    return Input(f"delete {ref}", carry_out)


EDITS: dict[str, tuple[Draw, ...]] = {
    "scale": (scale,),
    "setImage": (set_image,),
    "apply": (roll_out, add_workload),
    "patch": (taint_node, relabel_node),
    "delete": (delete_pods, delete_object),
}
"""The edits, by the action that each stands for."""


def draw(app: Application) -> Input | None:
    return app.random.choice([each for edits in EDITS.values() for each in edits])(app)
