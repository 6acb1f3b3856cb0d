"""The places of an object that can be changed, and the changes that its schema suggests for each of them."""

import re
from collections import defaultdict
from dataclasses import dataclass
from typing import Any

from tests.differential.cases import ABSENT

WORDS = {
    "wrong word": ("Sometimes", "none", "None", "Default", "true", "All"),
    "other name": ("other", "x", "a-b", "second"),
    "capitals": ("Upper", "UPPER_CASE", "camelCase"),
    "wrong name": ("not valid!", "a b", "under_score", "-dash", "dash-", "a,b", "a=b", "a%b", "a:b", "dot.", "ü"),
    "spaces": (" ", " lead", "trail ", "two\nlines"),
    "digits": ("0", "123", "1st", "-1", "50%"),
    "dots": ("a.b", "a.example.com", "a..b", ".", "..", "..a"),
    "slashes": ("a/b", "example.com/a", "a/b/c", "/", "/abs", "../up", "a/../b", "/a/../b", "a//b", "Bad_/a"),
    "reserved": ("kubernetes.io/x", "k8s.io/x", "system-x", "system:x", "kube-x", "default"),
    "wildcard": ("*", "*.example.com", "a*", "*/*"),
    "address": ("192.0.2.7", "2001:db8::7", "0.0.0.0", "127.0.0.1", "192.0.2.007", "192.0.2.0/24", "192.0.2.7/24"),
}
LENGTHS = (16, 53, 63, 64, 129, 253, 254, 257, 1025, 4097)
SCALARS = {
    "integer": {
        "zero": (0,),
        "negative": (-1, -2, -100),
        "small": (1, 2, 3, 7, 10, 60),
        "large": (100, 101, 512, 1001, 3601, 65535, 65536, 86401, 100001, 1000000001, 2**31 - 1),
        "too large": (2**31, 2**32, 2**63 - 1, 2**63, -(2**31) - 1),
    },
    "number": {"zero": (0,), "negative": (-1, -0.5), "small": (1, 2.5), "large": (1e12,)},
    "boolean": {"true": (True,), "false": (False,)},
    "Quantity": {
        "zero": (0, "0"),
        "empty": ("",),
        "negative": ("-1", "-5Mi", -2),
        "small": ("1m", "100u", "1n", 0.5, "0.0001"),
        "other spelling": ("1000m", "1024Mi", "1.5Gi", "1e3", "0.5", 2, "+1", "1500k", "1.", "01"),
        "too large": ("9Ei", "100E", "1e30", "1000Ti"),
        "wrong word": ("lots", "1GB", "1 Gi", "1mi", "1K", "Mi"),
    },
    "IntOrString": {
        "zero": (0, "0%"),
        "empty": ("",),
        "negative": (-1, "-1%"),
        "small": (1, 2, 81),
        "too large": (65536, 2**32, "101%"),
        "percentage": ("1%", "50%", "100%", "1.5%"),
        "other name": ("http", "other", "80"),
        "wrong name": ("Not_A_Port", "a--b", "a-name-that-is-too-long", "%"),
    },
    "Time": {
        "other time": ("2020-02-03T04:05:06Z", "2099-01-01T00:00:00Z", "1970-01-01T00:00:00Z"),
        "other spelling": ("2020-02-03T04:05:06+02:00", "2020-02-03T04:05:06.789Z"),
        "empty": ("",),
        "wrong word": ("yesterday", "2020-02-03", "2020-13-01T00:00:00Z"),
    },
    "MicroTime": {
        "other time": ("2020-02-03T04:05:06.000007Z", "2099-01-01T00:00:00.000000Z"),
        "other spelling": ("2020-02-03T04:05:06.000007+02:00", "2020-02-03T04:05:06Z"),
        "empty": ("",),
        "wrong word": ("yesterday",),
    },
    "bytes": {"empty": ("",), "other bytes": ("b3RoZXI=", "e30="), "wrong word": ("not base64!", "YQ")},
    "any": {"empty": ({},), "other value": ({"a": [1]}, "text", 7, [1], True)},
}
WRONG_TYPES = {
    "string": (7, True, ["a"], {"a": "b"}),
    "integer": ("1", 1.5, True),
    "boolean": ("true", 1),
    "array": ("a", {}),
    "struct": ("a", []),
    "map": ("a", []),
}
KEYS = (
    *("", "other", "Upper", "not valid!", "a/b/c", "example.com/other", "kubernetes.io/other", "k" * 64, "k" * 254),
    *("..", "a.b", "cpu", "memory", "storage", "pods", "hugepages-2Mi", "requests.cpu", "ephemeral-storage"),
)
UNTOUCHED = re.compile(r"apiVersion|kind|metadata\.(managedFields|resourceVersion)|spec\.conversion\.webhook")
"""The first four have requests of their own. A conversion webhook would make Kubernetes dial an address."""


@dataclass(frozen=True)
class Place:
    path: tuple
    schema: dict
    value: Any
    role: tuple
    """The struct and the field. Places with the same role lend each other their values."""

    @property
    def name(self):
        return "".join("[]" if isinstance(key, int) else f".{key}" for key in self.path)[1:]


def places(schemas, value, schema, path=(), role=()):
    """Yields each value below this one, and each field that one of its structs lacks."""
    if schema["shape"] == "struct" and isinstance(value, dict):
        fields = schema["properties"].items()
        children = [(key, each, value.get(key, ABSENT), (schema.get("ref"), key)) for key, each in fields]
    elif schema["shape"] == "map" and isinstance(value, dict):
        children = [(key, schema["additionalProperties"], each, (*role, "{}")) for key, each in value.items()]
    elif schema["shape"] == "array" and isinstance(value, list):
        children = [(index, schema["items"], each, (*role, "[]")) for index, each in enumerate(value)]
    else:
        return
    for key, child_schema, child, child_role in children:
        place = Place((*path, key), schemas.resolve(child_schema), child, child_role)
        if not UNTOUCHED.fullmatch(place.name):
            yield place
            yield from places(schemas, child, place.schema, place.path, child_role)


class Changes:
    """Draws changes. Besides what a schema suggests, it uses the values that the base objects have in the same role."""

    def __init__(self, schemas, bases):
        self._schemas = schemas
        self._seen = defaultdict(list)
        for base in bases:
            for place in places(schemas, base, schemas.of(base)):
                for key in (place.role, place.schema.get("ref")) if place.value != ABSENT else ():
                    if key and place.value not in self._seen[key]:
                        self._seen[key].append(place.value)

    def draw(self, place, rng, count, labels=()):
        """Returns up to `count` pairs of a label and a new value for the place, of these labels or of all."""
        options = [(label, rng.choice(values)) for label, values in self._options(place, rng) if values]
        options = [(label, new) for label, new in options if new != place.value or type(new) is not type(place.value)]
        # Values that do not even decode all take the same way through a server, so few of them are enough.
        options = [each for each in options if each[0] not in ("null", "wrong type") or rng.random() < 0.3]
        options = [each for each in options if not labels or each[0] in labels]
        return rng.sample(options, min(count, len(options)))

    def _options(self, place, rng):
        shape, value = place.schema["shape"], place.value
        yield "absent", [ABSENT]
        yield "null", [None]
        yield "wrong type", WRONG_TYPES.get(shape, ([],))
        for _ in range(2):
            yield "borrowed", [self._example(place.schema, place.role, rng)]
        if shape == "string":
            yield from _strings(place, rng)
        elif shape == "array":
            yield from self._lists(place, rng)
        elif shape == "map":
            current = {} if value == ABSENT else value
            entry = self._example(place.schema["additionalProperties"], (*place.role, "{}"), rng)
            yield "empty", [{}]
            for _ in range(3):
                yield "other key", [{**current, key: entry} for key in KEYS]
            if value == ABSENT:
                yield "wrong entry", [{"a": each} for each in ("not valid!", "", "-1", None)]
        elif shape == "struct":
            yield "empty", [{}]
            if value != ABSENT and rng.random() < 0.2:
                yield "unknown field", [{**value, "surplus": 1}]
        else:
            yield from SCALARS[shape].items()

    def _lists(self, place, rng):
        current = [] if place.value == ABSENT else place.value
        items = self._schemas.resolve(place.schema["items"])
        entry = self._example(items, (*place.role, "[]"), rng)
        yield "empty", [[]]
        yield "one more", [[*current, entry], [entry, *current]]
        yield "repeated", [[*current, each] for each in current] or [[entry, entry]]
        yield "reversed", [current[::-1]]
        yield "empty entry", [[*current, {"struct": {}, "integer": 0}.get(items["shape"], "")]]
        if items["shape"] == "string":
            yield "wrong entry", [[*current, word] for word in rng.choice(list(WORDS.values()))]
            if rng.random() < 0.3:
                yield "many", [[f"{entry}{n}" for n in range(count)] for count in (4, 17, 33, 65, 101)]

    def _example(self, schema, role, rng):
        """Returns a value that is likely to be valid."""
        schema = self._schemas.resolve(schema)
        shape = schema["shape"]
        if seen := self._seen.get(role) or self._seen.get(schema.get("ref")):
            return rng.choice(seen)
        if shape == "struct":
            wanted = schema.get("required") or [rng.choice(list(schema["properties"]))]
            return {key: self._example(schema["properties"][key], (schema.get("ref"), key), rng) for key in wanted}
        if shape == "array":
            return [self._example(schema["items"], (*role, "[]"), rng)]
        if shape == "map":
            return {"a": self._example(schema["additionalProperties"], (*role, "{}"), rng)}
        if shape == "string":
            return rng.choice(schema.get("enum") or WORDS["other name"])
        return rng.choice(SCALARS[shape].get("small") or rng.choice(list(SCALARS[shape].values())))


def _strings(place, rng):
    value = place.value if isinstance(place.value, str) and place.value != ABSENT else ""
    yield "empty", [""]
    yield "empty", [""] if rng.random() < 0.5 else []
    if words := place.schema.get("enum"):
        yield "other word", words
        yield "other word", words
        yield "wrong word", [*WORDS["wrong word"], *(word.swapcase() for word in words)]
        return
    yield "too long", ["a" * length for length in LENGTHS]
    yield "wrong name", WORDS["wrong name"]
    yield "misspelt", [value.swapcase(), value[:-1], value[1:], f"{value}x", f"{value}/", f"{value}."] if value else []
    yield from rng.sample(sorted(WORDS.items()), 4)
