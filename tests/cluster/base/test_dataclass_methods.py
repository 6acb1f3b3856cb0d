"""Compiling the methods of a dataclass later changes nothing that its users see."""

import dataclasses
import inspect
import sys

import pytest

from cluster._base import errors
from cluster._base.compiled import dataclass_methods


@pytest.fixture(autouse=True)
def as_in_a_process_of_capstan():
    before = dict(vars(dataclasses))
    dataclass_methods.defer()
    yield
    vars(dataclasses).update(before)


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


@pytest.mark.parametrize(
    ("typed", "argv", "is_ours"),
    [
        ("python -P -m cluster._world.proc 5 topology", "-m 5 topology", True),
        ("python -m cluster._experiments.campaign.worker", "-m", True),
        ("python -m pytest cluster._world.proc", "-m cluster._world.proc", False),
        ("python mine.py -m cluster._world.proc", "mine.py -m cluster._world.proc", False),
        ("python", "", False),
    ],
)
def test_only_a_module_of_a_wing_is_a_program_of_capstan(typed, argv, is_ours, monkeypatch):
    monkeypatch.setattr(sys, "orig_argv", typed.split())
    monkeypatch.setattr(sys, "argv", argv.split())
    assert dataclass_methods.is_own_program() == is_ours
