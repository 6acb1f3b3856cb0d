"""The keywords that a schema can have, and the form in which a schema is stored. Both accept any shape."""

from collections.abc import Iterator, Mapping
from typing import Any

from cluster.api.meta import Object, dict_or_empty, list_or_empty

TYPES: Mapping[str, Any] = {
    **dict.fromkeys("id $schema $ref type format title description pattern".split(), str),
    **dict.fromkeys("x-kubernetes-list-type x-kubernetes-map-type".split(), str),
    **dict.fromkeys("nullable exclusiveMaximum exclusiveMinimum uniqueItems x-kubernetes-int-or-string".split(), bool),
    **dict.fromkeys("x-kubernetes-preserve-unknown-fields x-kubernetes-embedded-resource".split(), bool),
    **dict.fromkeys("maxLength minLength maxItems minItems maxProperties minProperties".split(), int),
    **dict.fromkeys("maximum minimum multipleOf".split(), (int, float)),
    **dict.fromkeys(
        "required enum allOf anyOf oneOf x-kubernetes-list-map-keys x-kubernetes-validations".split(), list
    ),
    **dict.fromkeys("properties patternProperties definitions dependencies externalDocs".split(), dict),
    **dict.fromkeys("additionalProperties additionalItems".split(), (bool, dict)),
    **dict.fromkeys("items not default example".split(), object),
}
RULE_TYPES: Mapping[str, Any] = {
    **dict.fromkeys(("rule", "message", "messageExpression", "reason", "fieldPath"), str),
    "optionalOldSelf": bool,
}
_KEPT_IF_EMPTY = frozenset(
    """$ref x-kubernetes-list-type x-kubernetes-map-type x-kubernetes-preserve-unknown-fields dependencies
    externalDocs""".split()
)


def unknown_keywords(definition: Object) -> Iterator[str]:
    """Yields the paths of the keywords that do not exist, in all schemas of a definition."""
    for index, version in enumerate(list_or_empty(dict_or_empty(definition.get("spec")).get("versions"))):
        root = dict_or_empty(dict_or_empty(version).get("schema")).get("openAPIV3Schema")
        for path, schema in _schemas(root, f"spec.versions[{index}].schema.openAPIV3Schema"):
            yield from (f"{path}.{word}" for word in schema if word not in TYPES)
            for number, rule in enumerate(list_or_empty(schema.get("x-kubernetes-validations"))):
                place = f"{path}.x-kubernetes-validations[{number}]"
                yield from (f"{place}.{word}" for word in dict_or_empty(rule) if word not in RULE_TYPES)


def normalize(holder: Object) -> None:
    """Drops null, unknown keywords and those whose empty value says nothing, in place."""
    for _, schema in _schemas(holder.get("openAPIV3Schema"), ""):
        for word, value in list(schema.items()):
            is_empty = not value and type(value) is TYPES.get(word) and type(value) is not int
            if value is None or word not in TYPES or (is_empty and word not in _KEPT_IF_EMPTY):
                del schema[word]
        if schema.get("items") == [] or not isinstance(schema.get("items", {}), dict | list):
            del schema["items"]  # Go reads only a schema or a list of schemas there
        for name, inner in dict_or_empty(schema.get("properties")).items():
            schema["properties"][name] = {} if inner is None else inner
        for rule in map(dict_or_empty, list_or_empty(schema.get("x-kubernetes-validations"))):
            for word, value in list(rule.items()):
                if value is None or word not in RULE_TYPES or (value == "" and word not in ("rule", "reason")):
                    del rule[word]


def _schemas(root: Any, path: str) -> Iterator[tuple[str, Object]]:
    rest = [(path, root)]
    while rest:
        path, schema = rest.pop()
        if isinstance(schema, dict):
            yield path, schema
            rest += [
                (f"{path}.properties.{name}", each) for name, each in dict_or_empty(schema.get("properties")).items()
            ]
            rest += [(f"{path}.{word}", schema.get(word)) for word in ("items", "additionalProperties", "not")]
            for word in ("allOf", "anyOf", "oneOf"):
                rest += [(f"{path}.{word}[{at}]", each) for at, each in enumerate(list_or_empty(schema.get(word)))]
