"""Which lane runs a test: on plain cores, on compiled ones if there are any, or on real processes.

Each tier has all three lanes. `pytest --lane NAME` imports only the files that have tests for it.
"""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
DURATIONS = ROOT / "tests/durations.txt"
LANES = ("plain", "pure", "proc")

PLAIN = ("tests/capstan/course/labs/", "tests/store/bugs/", "tests/store/raft/test_bugs.py")
"""These patch or extend the cores, like single tests that are marked `plain`."""
CORE = (
    "tests/store/test_",
    "tests/store/mvcc/",
    "tests/store/proof/",
    "tests/conformance/",
    "tests/sim/test_drift",
    "tests/sim/test_killed",
    "tests/sim/test_world",
    "tests/cluster/bus/test_rpc",
    "tests/cluster/bus/test_wire",
)
"""These test the cores, and so run on plain and on compiled ones. `make coverage` runs raft's tests on plain ones."""
COMPILED_ONLY = (
    "tests/store/proof/test_proof.py::test_the_runs_cover_rare_events",
    "tests/store/test_stalls_sim.py::test_patience_spares",
    "tests/store/test_storage_crashes.py::test_a_crash_at_every_step_keeps_what_was_acknowledged_and_invents_nothing[1",
)
"""These run further seeds or cases of another test of the cores, and so on compiled ones only."""
ALL_PROC = re.compile(r"^pytestmark = \[?\s*pytest\.mark\.proc\b", re.MULTILINE)


def all_files(root=ROOT):
    return sorted(path.relative_to(root).as_posix() for path in (root / "tests").rglob("test_*.py"))


def file_of(item):
    return item.nodeid.partition("::")[0]


def seed_of(item):
    return item.callspec.params.get("seed", 0) if hasattr(item, "callspec") else 0


def asked_seeds(config):
    """The value of --seeds, or 0 if it was not given."""
    given = any(str(word).startswith("--seeds") for word in config.invocation_params.args)
    return config.getoption("--seeds") if given else 0


def lanes_of_test(markers):
    if "proc" in markers:
        return {"proc"}
    if "plain" in markers:
        return {"plain"}
    return {"plain", "pure"} if "core" in markers else {"pure"}


def lanes_of_file(file, root=ROOT):
    """The lanes that import the file, read from its text. If that misses a test's lane, the collection fails."""
    path = root / file
    text = path.read_text()
    if ALL_PROC.search(text):
        return {"proc"}
    if (fixtures := path.with_name("conftest.py")).exists():
        text += fixtures.read_text()
    lanes = lanes_of_test({"plain"} if file.startswith(PLAIN) else {"core"} if file.startswith(CORE) else set())
    return lanes | set(re.findall(r"\bmark\.(proc|plain)\b", text))


def durations(proc=False):
    """The CPU seconds that each file's tests took in one lane, either with real processes or without, as recorded."""
    seconds = {}
    for cpu, _, lane, file in _recorded():
        if (lane == "proc") == proc:
            seconds[file] = max(float(cpu), seconds.get(file, 0.0))
    return seconds


def _recorded():
    return (line.split() for line in DURATIONS.read_text().splitlines() if not line.startswith("#"))
