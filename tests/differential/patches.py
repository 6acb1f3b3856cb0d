"""Cases that a seed makes from the base objects: one change is sent as a patch of each of the four types."""

from tests.differential.cases import ABSENT, APPLY, JSON_PATCH, MERGE, STRATEGIC, Case, Step, edited
from tests.differential.generated import DRY, describe, stored

RATE = 0.25
"""The changes that are drawn for each field and each type of patch, on average."""
LIKELY_VALID = ("absent", "null", "borrowed", "empty", "one more", "reversed", "repeated", "other word", "other name")
LIKELY_VALID += ("other key", "small", "zero", "true", "false", "other spelling")
"""Other changes would only test validation again."""


def patches(generator, base):
    schemas, kind, name = generator.schemas, base["kind"], base["metadata"].get("name")
    if not schemas.resource(base).is_stored:
        return
    obj = edited(base, (("status",), ABSENT))

    def cases(form, fixture, make):
        for place, label, value in generator.draw(form, obj, RATE, labels=LIKELY_VALID):
            step = make(place, value, generator.rng(form, name, place.path, label))
            yield Case("patch", kind, place.name, f"{form}: {describe(label, value)}", (step,), fixture, name)

    def patch(media, body, query=""):
        return Step("PATCH", url + DRY + query, body, {"content-type": media})

    def merge(place, value, _):
        return patch(MERGE, _fragment(schemas, obj, place.path, value, by_key=False))

    def strategic(place, value, _):
        return patch(STRATEGIC, _fragment(schemas, obj, place.path, value, by_key=True))

    def json_patch(place, value, rng):
        pointer = "".join("/" + str(key).replace("~", "~0").replace("/", "~1") for key in place.path)
        operation = {"op": "remove"} if value == ABSENT else {"op": rng.choice(("add", "replace")), "value": value}
        return patch(JSON_PATCH, [{**operation, "path": pointer}])

    def apply_by_another(place, value, rng):
        part = _fragment(schemas, obj, place.path, None if value == ABSENT else value, by_key=True)
        head = {
            "apiVersion": obj["apiVersion"],
            "kind": kind,
            "metadata": {"name": name, **(part.get("metadata") or {})},
        }
        return patch(APPLY, part | head, "&fieldManager=second" + rng.choice(("", "&force=true")))

    def apply_again(place, value, _):
        return patch(APPLY, edited(fixture.created, (place.path, value)), "&fieldManager=first")

    url, fixture = stored(schemas, base, purpose="patch")
    yield from cases("merge", fixture, merge)
    yield from cases("strategic", fixture, strategic)
    yield from cases("json", fixture, json_patch)
    yield from cases("apply by another", fixture, apply_by_another)
    url, fixture = stored(schemas, base, purpose="apply", by_apply=True)
    yield Case("patch", kind, "", "applied", (Step("GET", url),), fixture, name)
    yield from cases("apply again", fixture, apply_again)


def _fragment(schemas, obj, path, value, *, by_key):
    """Returns the smallest patch that sets the path. With `by_key`, it names list entries by their merge keys."""

    def build(current, schema, path):
        if not path:
            return None if value == ABSENT else value
        key, schema = path[0], schemas.resolve(schema)
        if isinstance(key, str):
            below = schema.get("properties", {}).get(key) or schema["additionalProperties"]
            return {key: build(current.get(key), below, path[1:])}
        merge_key = schema.get("merge_key")
        if not by_key or merge_key is None:
            return edited(current, (path, value))
        entry = build(current[key], schema["items"], path[1:])
        if not isinstance(entry, dict):
            entry = {"$patch": "delete"}
        return [{merge_key: current[key].get(merge_key), **entry}]

    return build(obj, schemas.of(obj), path)
