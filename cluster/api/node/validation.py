"""Validation of RuntimeClasses (Kubernetes: pkg/apis/node/validation)."""

from cluster.api.core.validation import amount, container_resource
from cluster.api.meta import Object
from cluster.api.validation.field_errors import ROOT, Errors, MapKey, at
from cluster.api.validation.field_validation import check_immutable


def runtime_class(obj: Object, errors: Errors) -> None:
    seen: list[Object] = []
    for index, each in enumerate((obj.get("scheduling") or {}).get("tolerations") or ()):
        same = {name: value for name, value in each.items() if name != "tolerationSeconds"}
        if same in seen:
            errors.duplicate(at(ROOT, "scheduling", "tolerations", index), each)
        seen.append(same)
    for name, value in ((obj.get("overhead") or {}).get("podFixed") or {}).items():
        place = at(ROOT, "overhead", "limits", MapKey(name))
        if wrong := container_resource(name):
            errors.invalid(place, name, wrong)
        amount(name, value, place, errors)


def runtime_class_update(new: Object, old: Object, errors: Errors) -> None:
    check_immutable(new.get("handler"), old.get("handler"), at(ROOT, "handler"), errors)
