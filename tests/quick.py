"""`make quick`: the tests of what has changed, then the cheapest others, on plain Python and with one seed.

Recorded durations choose the tests. A machine may be slower than the one that recorded them, so there is a time limit
too, after which no further test begins. This module is also the pytest plugin that keeps it.
"""

import subprocess  # noqa: TID251  # for git and pytest
import sys
import time  # noqa: TID251  # the limit chooses tests and decides none
from collections import Counter
from pathlib import PurePosixPath

import pytest

from tests import lanes

CPU_SECONDS = 45
"""For each worker. Importing the tests takes ten more."""
LIMIT_SECONDS = 70
"""The longest test takes less than 20 s, so the run ends within 90 s."""
FILE_SECONDS, UNKNOWN_SECONDS = 0.05, 1.0
"""What it costs to import a file, and to run one whose duration is not recorded."""
ALWAYS = ("tests/test_architecture.py",)
LATE = "make quick is out of time"
TESTED_IN = {"labs": "tests/cluster/course/labs", "docs": "tests"}
"""Top folders whose tests are not in the folder of the same name below tests/."""


def changed_files(root):
    """What is not committed or not pushed; if there is nothing of either, the last commit."""

    def git(*words):
        done = subprocess.run(["git", *words, "-z"], cwd=root, capture_output=True, text=True)
        return set(done.stdout.split("\0")) - {""}

    if not (root / ".git").exists():
        return set()
    diff = ("diff", "--name-only", "--no-renames")
    pending = git(*diff, "HEAD") | git("ls-files", "--others", "--exclude-standard") | git(*diff, "@{upstream}...")
    return pending or git(*diff, "HEAD~", "HEAD")


def concerned(changed, files):
    """Two sets of test files: those that changed or are named after a changed file, and those of changed folders."""
    folders = {}
    for file in files:
        folders.setdefault(PurePosixPath(file).parent, set()).add(file)
    named, near = set(), set()
    for path in map(PurePosixPath, changed):
        top, plain = path.parts[0], [part.removeprefix("_") for part in path.parts[1:]]
        mirror = path if top == "tests" else PurePosixPath(TESTED_IN.get(top, f"tests/{top}"), *plain)
        if top == "tests" and path.match("test_*.py"):
            named |= {str(path)} & set(files)
        elif folder := next((each for each in mirror.parents if each in folders), None):
            named |= {str(folder / f"test_{path.stem}.py")} & folders[folder]
            near |= folders[folder]
    return named, near - named


def choose(files, changed, durations, budget):
    """The files to run, in order. The concerned ones are all taken, and the budget decides how many others follow."""

    def cost(file):
        return FILE_SECONDS + durations.get(file, UNKNOWN_SECONDS)

    named, near = concerned(changed, files)
    chosen = []
    for file in sorted(files, key=lambda f: (f not in ALWAYS, f not in named, f not in near, cost(f))):
        budget -= cost(file)
        if budget >= 0 or file in ALWAYS or file in named or file in near:
            chosen.append(file)
    return chosen


def by_folder(files):
    count = Counter("/".join(file.split("/")[:-1][:3]) for file in sorted(files))
    return ", ".join(f"{folder} ({number})" for folder, number in count.items())


def pytest_addoption(parser):
    parser.addoption("--until", type=float, help="the Unix time after which no test begins")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if time.time() > item.config.getoption("--until") and lanes.file_of(item) not in ALWAYS:
        pytest.skip(LATE)


def pytest_terminal_summary(terminalreporter):
    late = Counter(
        lanes.file_of(each) for each in terminalreporter.stats.get("skipped", ()) if LATE in each.longrepr[2]
    )
    for file, number in sorted(late.items()):
        terminalreporter.line(f"Left out for lack of time: {number} of the tests in {file}")


def main(workers):
    until = time.time() + LIMIT_SECONDS
    files = [file for file in lanes.all_files() if lanes.lanes_of_file(file) != {"proc"}]
    chosen = choose(files, changed_files(lanes.ROOT), lanes.durations(), CPU_SECONDS * workers)
    options = (
        f"-q --seeds 1 -p tests.quick --until {until} -n {workers} --maxschedchunk 8 --max-worker-restart 0".split()
    )
    options += ["--tier", "fast", "--tier", "slow", "-m", "not proc"]
    status = subprocess.run([sys.executable, "-m", "pytest", *options, *chosen]).returncode
    print("Left to `make test-all`: mypy, coverage, compiled cores, further seeds and the tests on real processes.")
    if left := set(files) - set(chosen):
        print(f"Also left out are {len(left)} of {len(files)} test files, in {by_folder(left)}.")
    return status


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1])))
