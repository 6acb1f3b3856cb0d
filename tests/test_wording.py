"""Source, scenarios and docs speak plainly: words that hide what does what are refused, identifiers included."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
WORDS = (
    *("nobody", "somebody", "anybody", "everybody", "whoever", "who", "whom"),
    *("told", "heard", "dice", "door", "doors", "knock", "knocks", "story", "stories", "tale", "tales"),
)
REFUSED = re.compile(
    r"(?<![A-Za-z])(?i:" + "|".join(WORDS) + r")(?![A-Za-z])|(?<=[a-z])(Story|Told|Heard|Door|Knock)\b"
)
PERSON = re.compile(r"\b(user|users|people|reader|readers) who\b")
ALLOWED: dict[str, str] = {
    "capstan/cli/experiments/zoo.py: *": "fields of its JSON",
    'capstan/workloads/objects.py: record["told"] = received': "a key in stored journals",
    'capstan/checkers/kubernetes/api_watches.py: for revision, type, key in data["told"]:': "the same key",
    "capstan/checkers/kubernetes/api_watches.py: "
    "told: [[resourceVersion, type, namespace/name], ...]} with all that "
    "one watch delivered after `since`, bookmarks": "the same key",
    'capstan/cli/cluster/secrets.py: data = {"key": name, "told": reloaded, "silent": silent, "resealed": resealed}': (
        "a field of the JSON that `secrets rotate` prints"
    ),
    'docs/contributing/testing.md: make fidelity SEED=7 ARGS="--sections stories --drawn 5"     '
    "# five sequences of faults on three masters": "the name of that section",
    'docs/contributing/testing.md: make fidelity SEED=77 ARGS="--sections stories --drawn 12 --rounds 2 --keep '
    '--worlds sim --simulator-seeds 0 1 2 3 4"': "the same name",
    # "path: text of the line that may stand": why
}
FOLDERS = (
    "capstan",
    "cluster",
    "nodes",
    "store",
    "bench",
    "scenarios",
    "labs",
    "docs",
    "README.md",
    "CHANGELOG.md",
    "launch.py",
    "Makefile",
)
TEXTS = (".py", ".md", ".yaml", ".toml", ".j2", ".js", ".css", "")


def files(folder: str) -> list[Path]:
    path = ROOT / folder
    found = [path] if path.is_file() else sorted(p for p in path.rglob("*") if p.is_file() and p.suffix in TEXTS)
    return [p for p in found if "__pycache__" not in p.parts]


@pytest.mark.parametrize("folder", FOLDERS)
def test_no_refused_word(folder):
    found = []
    for path in files(folder):
        where = path.relative_to(ROOT).as_posix()
        for number, line in enumerate(path.read_text().splitlines(), 1):
            allowed = f"{where}: {line.strip()}" in ALLOWED or f"{where}: *" in ALLOWED
            if REFUSED.search(PERSON.sub("", line)) and not allowed:
                found.append(f"{where}:{number}: {line.strip()[:150]}")
    assert not found, f"{len(found)} lines:\n" + "\n".join(found[:40])


def test_no_refused_word_in_the_name_of_a_test():
    names = [name for path in (ROOT / "tests").rglob("*.py") for name in re.findall(r"def test_\w+", path.read_text())]
    assert [name for name in names if REFUSED.search(name)] == []
