"""Compiling the methods of a dataclass later changes nothing that its users see."""

import dataclasses
import inspect

import pytest

from cluster._base import errors


def point_class(module):
    @dataclasses.dataclass(frozen=True, slots=True, order=True)
    class Point:
        __module__ = module
        x: int
        y: int = 0

    return Point


@pytest.mark.parametrize(
    "use",
    [
        lambda point: repr(point(1)),
        lambda point: (point(1) == point(1, 0), point(1) != point(2), point(1) < point(2)),
        lambda point: hash(point(1, 2)),
        lambda point: str(inspect.signature(point)),
        lambda point: str(inspect.signature(inspect.getattr_static(point, "__init__"))),
        lambda point: point.__doc__,
        lambda point: point.__init__.__name__,
        lambda point: dataclasses.astuple(dataclasses.replace(point(1), y=2)),
        lambda point: dataclasses.astuple(type("Subclass", (point,), {})(1)),
        lambda point: str(pytest.raises(dataclasses.FrozenInstanceError, setattr, point(1), "x", 2).value),
    ],
)
def test_a_dataclass_of_ours_behaves_as_any_other_from_its_first_use(use):
    assert use(point_class(errors.__name__)) == use(point_class(__name__))


def test_the_dataclasses_of_other_packages_are_left_alone():
    assert inspect.isfunction(vars(point_class(__name__))["__eq__"])
