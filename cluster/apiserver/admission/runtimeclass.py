"""Gives a pod that names a RuntimeClass the overhead, the node selector and the tolerations of that class."""

from cluster.api.meta import Object, dict_or_empty
from cluster.api.quantity import parse
from cluster.apiserver.admission.review import CREATE, Plugin, Review, Sources, maps


def _class_of(review: Review, sources: Sources) -> Object:
    name = review.spec().get("runtimeClassName")
    found = sources.find("RuntimeClass", name) if type(name) is str else {}
    if found is None:
        text = f'pod rejected: RuntimeClass "{name}" not found'
        raise review.forbidden(text, field="spec.runtimeClassName", absent=f"RuntimeClass/{name}")
    return found


def _apply(review: Review, sources: Sources) -> None:
    found, spec = _class_of(review, sources), review.spec()
    if (overhead := (found.get("overhead") or {}).get("podFixed")) and not spec.get("overhead"):
        review.with_spec(overhead=overhead)
    scheduling = found.get("scheduling") or {}
    if wanted := scheduling.get("nodeSelector"):
        selector = dict_or_empty(spec.get("nodeSelector"))
        for key, value in wanted.items():
            if selector.get(key, value) != value:
                text = f"runtimeClass.scheduling.nodeSelector[{key}] = {value}; pod.spec.nodeSelector[{key}] = "
                raise review.forbidden(f"conflict: {text}{selector[key]}")
        review.with_spec(nodeSelector={**selector, **wanted})
    if added := scheduling.get("tolerations"):
        review.with_spec(tolerations=_merged([*maps(spec.get("tolerations")), *added]))


def _merged(tolerations: list[Object]) -> list[Object]:
    """Returns the tolerations without those that another one includes."""
    kept: list[Object] = []
    for index, each in enumerate(tolerations):
        later = [other for other in tolerations[index + 1 :] if other != each]
        if not any(_includes(other, each) for other in (*kept, *later)):
            kept.append(each)
    return kept


def _includes(wide: Object, narrow: Object) -> bool:
    any_value, seconds = wide.get("operator") == "Exists", wide.get("tolerationSeconds")
    if wide.get("key") != narrow.get("key") and (wide.get("key") or not any_value):
        return False
    if wide.get("effect") and wide["effect"] != narrow.get("effect"):
        return False
    if type(seconds) is int and (
        type(narrow.get("tolerationSeconds")) is not int or narrow["tolerationSeconds"] > seconds
    ):
        return False
    return any_value or (narrow.get("operator") != "Exists" and wide.get("value") == narrow.get("value"))


def _check_overhead(review: Review, sources: Sources) -> None:
    given = dict_or_empty(review.spec().get("overhead"))
    if not given:
        return
    wanted = (_class_of(review, sources).get("overhead") or {}).get("podFixed")
    if not wanted:
        raise review.forbidden("pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead")
    if {name: parse(each) for name, each in given.items()} != {name: parse(each) for name, each in wanted.items()}:
        raise review.forbidden("pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead")


PLUGIN = Plugin("RuntimeClass", {CREATE: ("Pod",)}, mutate=_apply, validate=_check_overhead)
