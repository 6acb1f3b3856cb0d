"""What counts as the same behaviour of an operator, and what is a step."""

import pytest

from capstan.testing.stale_cache.compare import Reference, Trace, Write
from capstan.testing.stale_cache.steps import read_steps
from cluster.base.errors import UsageError


def secret(name, **data):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "uid": name}, "data": data}


def made(*objects):
    return Trace([Write(0, 1, "created", obj) for obj in objects], [list(objects)])


def test_names_and_values_of_chance_and_times_are_not_compared():
    one, other = (made(secret(word, key=word, size=1, n=1, at="2026-01-01T00:00:00Z")) for word in "ab")
    reference = Reference(one, other, ["data.n"])
    found = reference.differences(1, [secret("c", key="c", size=2, n=2, at="2027-01-01T00:00:00Z")])
    assert found == ["Secret *: data.size is 2, and 1 without the fault"]
    assert reference.differences(1, []) == ["Secret *: there are 0, and 1 without the fault"]


def test_runs_that_make_different_objects_are_no_measure():
    assert Reference(made(secret("a")), made()).disagreement == "the number of Secret * after step 1"


def test_to_delete_what_it_made_and_should_keep_is_to_revert():
    run = made(secret("a"))
    found = Reference(run, run).violation([*run.writes, Write(1, 1, "deleted", secret("a"))], 1)
    assert found[0].startswith("reverted its own write: it deleted Secret a 1 time")


def test_a_field_that_goes_to_and_fro_anyway_is_not_reverted():
    def phases(*pairs):
        return [Write(0, step, "changed", secret("a"), {"phase": phase}) for step, phase in pairs]

    run = Trace(phases((1, "Busy"), (1, "Ready")))
    assert Reference(run, run).violation(phases((1, "Busy"), (1, "Ready"), (2, "Busy"), (2, "Ready")), 2) == []


@pytest.mark.parametrize("text", ["", "expect: {}", "delete: pool/blue", "kind: Pool", "[1]"])
def test_what_is_no_step_is_refused_with_its_place(text, tmp_path):
    (tmp_path / "steps.yaml").write_text(text)
    with pytest.raises(UsageError, match="steps.yaml.*delete: OBJECT"):
        read_steps(tmp_path / "steps.yaml")
