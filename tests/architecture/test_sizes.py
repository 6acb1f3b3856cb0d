"""Files, functions and folders stay small enough to read, and each says its job."""

from collections import Counter

from tests.architecture.source import MAX_PATHS, listed, planted

MAX_FILE, MAX_FUNCTION = 800, 100
"""Lines. Only the absurd is refused: a file has one job, and is split when it has two."""

MAX_FOLDER = 35
"""Modules. A folder with more than about thirty has subjects in it, which get subfolders."""
DRAWERS = ("utils", "common", "helpers", "types", "misc")


def test_sizes(modules):
    wrong = []
    for module in modules:
        lines = module.text.count("\n")
        if lines > MAX_FILE:
            wrong.append(f"{module.where} has {lines} lines")
        wrong += [f"{module.where}:{at} {name} has {n} lines" for name, at, n in module.functions if n > MAX_FUNCTION]
    assert not wrong, "\n".join(wrong)


def test_no_new_function_has_too_many_paths(modules):
    known = set(listed("intricate.txt"))
    found = {function for module in modules for function in module.intricate}
    assert found - known == set(), "split these functions"
    assert known - found == set(), "take these out of intricate.txt"
    for terms, expected in ((MAX_PATHS, []), (MAX_PATHS + 1, ["cluster/base/backoff.py new"])):
        line = "def new(a): return " + " or ".join(["a"] * terms)
        assert planted("cluster/base/backoff.py", line).intricate == expected


def test_every_module_says_its_job(modules):
    assert [module.where for module in modules if not module.docstring] == []
    assert [module.where for module in modules if module.name.rpartition(".")[2] in DRAWERS] == []


def test_no_folder_has_too_many_modules(modules):
    sizes = Counter(module.package for module in modules)
    assert {folder: size for folder, size in sizes.items() if size > MAX_FOLDER} == {}
