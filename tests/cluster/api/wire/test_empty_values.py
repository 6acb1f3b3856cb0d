"""Go cannot tell an empty value from a missing one unless the field is a pointer; the schema tables agree."""

from cluster.api.validation.field_errors import ROOT, Errors
from tests.cluster.api.wire.pairs import field_pairs


def test_an_empty_value_is_as_good_as_none():
    wrong = []
    for struct, ours, theirs in field_pairs():
        empty = [] if theirs.repeated else None if theirs.map else {"string": "", "int": 0}.get(theirs.type)
        if empty is None or theirs.pointer or ours.required:
            continue
        found, errors, without = struct.fill({ours.name: empty}).get(ours.name), Errors(), Errors()
        struct.check(struct.fill({ours.name: empty}), ROOT, errors)
        struct.check(struct.fill({}), ROOT, without)
        if not set(errors.found) <= set(without.found) or (found or None) != (struct.fill({}).get(ours.name) or None):
            wrong.append(f"{struct.name}.{ours.name}")
    assert wrong == []


def test_the_zero_of_a_pointer_is_kept():
    pointers = [(s, ours) for s, ours, theirs in field_pairs() if theirs.pointer and theirs.type == "int"]
    lost = {f"{s.name}.{ours.name}" for s, ours in pointers if s.fill({ours.name: 0}).get(ours.name) != 0}
    assert lost <= {"EndpointPort.port"}  # Endpoints share the struct, and have no pointer there
