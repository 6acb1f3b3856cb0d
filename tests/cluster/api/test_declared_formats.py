"""Every string and integer of a built-in kind says how it is checked, and agrees with Go about pointers and times."""

from cluster.api.schemas.schema import REGISTRY
from tests.cluster.api.wire.pairs import element, field_pairs


def test_no_string_or_integer_is_undeclared():
    undeclared = [
        f"{name}.{field.name}"
        for name in REGISTRY.names()
        for field in REGISTRY.struct(name).fields.values()
        if element(field.type).declared in ("string", "int")
        and not (REGISTRY.struct(name).doc and field.name in ("apiVersion", "kind"))
    ]
    assert not undeclared, "give these a format, or `text`, `ruled`, `int32` or `int64`"


def test_the_marks_of_pointers_and_of_times_agree_with_go():
    wrong = {
        f"{struct.name}.{ours.name}"
        for struct, ours, theirs in field_pairs()
        if ours
        if (ours.pointer and not theirs.pointer) or (ours.type.declared == "micro-time") != (theirs.type == "MicroTime")
    }
    assert not wrong
