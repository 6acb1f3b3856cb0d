"""A write is repeated as the change that it made, also on an object that has become another."""

import pytest

from capstan.why.replay import edits


def obj(**spec):
    return {"metadata": {"name": "x"}, "spec": spec}


def taints(*keys):
    return obj(taints=[{"key": key, "effect": "NoSchedule"} for key in keys]) if keys else obj()


@pytest.mark.parametrize(
    ("before", "after", "present", "wanted"),
    [
        (obj(image="bad", n=1), obj(image="bad", n=2), obj(image="good", n=1), obj(image="good", n=2)),
        (obj(a={"b": 1}), obj(), obj(a={"b": 1}), obj()),
        (obj(a={"b": 1}), obj(), obj(), obj()),
        (taints("lost"), taints("lost", "own"), taints(), taints("own")),
        (taints("own"), taints(), taints("own", "lost"), taints("lost")),
        (taints(), taints("own"), taints("lost"), taints("lost", "own")),
        (obj(args=["a", "b"]), obj(args=["a", "c"]), obj(args=["z", "b"]), obj(args=["z", "c"])),
    ],
)
def test_only_the_change_is_repeated(before, after, present, wanted):
    assert edits.rebased(before, after, present) == wanted


def test_the_precondition_is_that_of_the_present_object():
    before, after, present = ({"metadata": {"resourceVersion": version}} for version in "129")
    assert edits.rebased(before, after, present) == present


def test_a_key_may_have_a_dot():
    pod = obj(containers=[{"requests": {"nvidia": 0, "nvidia.com/gpu": 1}}])
    path = "spec.containers[0].requests.nvidia.com/gpu"
    assert edits.keys_of(pod, path) == ("spec", "containers", 0, "requests", "nvidia.com/gpu")
    assert edits.path_of(edits.keys_of(pod, path)) == path
    assert edits.keys_of(pod, "spec.containers[1]") is None
