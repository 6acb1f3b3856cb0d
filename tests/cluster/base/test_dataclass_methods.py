"""Compiling the methods of a dataclass later changes nothing that its users see."""

import dataclasses
import inspect
import sys

import pytest

from cluster.base import compiled, errors
from cluster.base.compiled import dataclass_methods


@pytest.fixture(autouse=True)
def as_in_a_process_of_capstan(monkeypatch):
    monkeypatch.setattr(dataclasses._FuncBuilder, "add_fns_to_class", dataclass_methods._add_now)
    dataclass_methods.defer()


def point_class(module, slots=True):
    @dataclasses.dataclass(frozen=True, slots=slots, order=True)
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
        lambda point: point.__init__.__annotations__,
        lambda point: point.__doc__,
        lambda point: point.__init__.__name__,
        lambda point: dataclasses.astuple(dataclasses.replace(point(1), y=2)),
        lambda point: dataclasses.astuple(type("Subclass", (point,), {})(1)),
        lambda point: str(pytest.raises(dataclasses.FrozenInstanceError, setattr, point(1), "x", 2).value),
        lambda point: str(pytest.raises(dataclasses.FrozenInstanceError, setattr, point(1), "z", 2).value),
        lambda point: setattr(type("Subclass", (point,), {})(1), "z", 2),
    ],
)
@pytest.mark.parametrize("slots", [False, True])
def test_a_dataclass_of_ours_behaves_as_any_other_from_its_first_use(use, slots):
    assert use(point_class(errors.__name__, slots)) == use(point_class(__name__, slots))


@pytest.mark.parametrize("slots", [False, True])
def test_only_the_methods_that_are_used_are_compiled(slots):
    point = point_class(errors.__name__, slots)
    names = ("__init__", "__repr__", "__eq__", "__lt__", "__hash__", "__setattr__")
    assert [name for name in names if inspect.isfunction(vars(point)[name])] == []
    hash(point(1))
    assert [name for name in names if inspect.isfunction(vars(point)[name])] == ["__init__", "__hash__"]


def test_a_method_of_the_class_itself_stays_or_is_refused_as_usual():
    def class_with(name):
        return type("Own", (), {"__module__": errors.__name__, name: lambda self, *others: "own"})

    assert repr(dataclasses.dataclass(class_with("__repr__"))()) == "own"
    with pytest.raises(TypeError, match="__lt__"):
        dataclasses.dataclass(class_with("__lt__"), order=True)


@pytest.mark.parametrize("was_deferring", [False, True])
def test_a_block_leaves_the_standard_library_as_it_was(was_deferring):
    if not was_deferring:
        dataclasses._FuncBuilder.add_fns_to_class = dataclass_methods._add_now
    before = dict(vars(dataclasses._FuncBuilder))
    with dataclass_methods.deferring():
        point = point_class(errors.__name__)
    assert dict(vars(dataclasses._FuncBuilder)) == before
    assert (inspect.isfunction(vars(point)["__eq__"]), point(1) == point(1, 0)) == (False, True)


def test_the_dataclasses_of_other_packages_are_left_alone():
    assert inspect.isfunction(vars(point_class(__name__))["__eq__"])


@pytest.mark.parametrize(
    ("typed", "argv", "is_ours"),
    [
        ("python -P -m cluster.proc 5 topology", "-m 5 topology", True),
        ("python -m capstan.campaign.worker", "-m", True),
        ("python -m pytest cluster.proc", "-m cluster.proc", False),
        ("python mine.py -m cluster.proc", "mine.py -m cluster.proc", False),
        ("python", "", False),
    ],
)
def test_only_a_module_of_a_wing_is_a_program_of_capstan(typed, argv, is_ours, monkeypatch):
    monkeypatch.setattr(sys, "orig_argv", typed.split())
    monkeypatch.setattr(sys, "argv", argv.split())
    assert compiled.is_own_program() == is_ours
