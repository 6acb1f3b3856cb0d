"""The pytest plugin with which `make durations` writes tests/durations.txt."""

import os
from collections import Counter

import pytest

from tests import lanes

HEAD = (
    "# CPU seconds with one seed. `make durations` writes this file, which orders tests and chooses for `make quick`.\n"
)
seconds = Counter()


def cpu_seconds():
    return sum(os.times()[:4])


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    began = cpu_seconds()
    result = yield
    seconds[lanes.file_of(item)] += cpu_seconds() - began
    return result


def pytest_sessionfinish():
    lanes.DURATIONS.write_text(HEAD + "".join(f"{each:.1f} {file}\n" for file, each in sorted(seconds.items())))
