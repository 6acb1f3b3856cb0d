"""Reads the list of conformance tests, and chooses among them."""

from dataclasses import dataclass
from pathlib import Path

from tests.conformance.newer.catalog import Test, all_tests


@dataclass(frozen=True)
class Entry:
    number: int
    name: str
    old_name: str = ""
    """The name in release 1.20, if that has the test."""
    kubelet: bool = True
    own: Test | None = None
    """The test as this project has written it. It runs instead of that of release 1.20."""

    @property
    def alone(self):
        return self.own.alone if self.own else "[Serial]" in self.name + self.old_name


def entries(only_old=False):
    own = {} if only_old else {test.name: test for test in all_tests()}
    found = []
    for line in Path(__file__).with_name("tests.tsv").read_text().splitlines():
        if not line.startswith("#"):
            number, needs, name, old = line.split("\t")
            test = own.pop(name, None)
            kubelet = test.kubelet if test else needs == "kubelet"
            found.append(Entry(int(number), name, {"=": name, "-": ""}.get(old, old), kubelet, test))
    assert not own, f"tests.tsv does not have these names: {list(own)}"
    return [each for each in found if each.old_name or not only_old]


def choose(listed, words):
    """Returns the tests that a number or a part of a name selects; raises ValueError if one selects none."""
    numbers = set()
    for word in words:
        found = {
            each.number for each in listed if (each.number == int(word) if word.isdecimal() else word in each.name)
        }
        if not found:
            raise ValueError(f"no test matches {word!r}; tests/conformance/suite/tests.tsv lists them")
        numbers |= found
    return [each for each in listed if each.number in numbers or not words]
