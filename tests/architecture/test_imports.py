"""No module imports a private name, or itself by way of others."""

import re
from graphlib import CycleError, TopologicalSorter

from cluster.base.installation import PACKAGES, ROOT
from tests.architecture.source import Module, planted, read, within

IN_CIRCLES = {
    *(f"cluster.apiserver.{name}" for name in ("bus", "component")),
    *(f"cluster.apiserver.rest.{name}" for name in "handlers metrics over_bus request_metrics server".split()),
    *(f"store.engines.eventual.{name}" for name in ("member", "replication", "service")),
    *(f"store.engines.raftos.{name}" for name in ("member", "service")),
    *(f"store.mvcc.{name}" for name in ("space", "transactions")),
}
"""In these, a part names the type of the whole that holds it. No other modules may import each other."""


def private_imports(module):
    """Where the module takes another module's `_name`. What lies directly in a top package is exempt."""
    return [
        f"{module.where}:{line} uses {name}"
        for name, line in module.imports
        if within(name, (*PACKAGES, "bench")) and any(re.match("_[^_]", part) for part in name.split(".")[2:])
    ]


def in_circles(modules):
    """The modules that import themselves by way of others, also inside functions or for type checkers only."""
    by_name = {module.name: module for module in modules}
    edges = {}
    for name, module in by_name.items():
        origins = {used if used in by_name else used.rpartition(".")[0] for used, _ in module.imports}
        edges[name] = (origins & by_name.keys()) - {name}
    found = set()
    while True:
        try:
            TopologicalSorter(edges).prepare()
            return found
        except CycleError as error:
            circle = set(error.args[1])
        # The circle becomes one module, so that the next round finds the circles that pass through it.
        found |= circle
        whole = min(circle)
        edges[whole] = set().union(*(edges.pop(name) for name in circle)) - circle
        edges = {name: (used - circle) | {whole} if used & circle else used for name, used in edges.items()}


def test_no_module_imports_a_private_name(modules):
    launcher = Module("launch.py", (ROOT / "launch.py").read_text())
    wrong = [use for module in [*modules, *read("bench"), launcher] for use in private_imports(module)]
    assert not wrong, "\n".join(wrong)
    for line in ("from cluster.config.spec import _parse", "def late():\n    from store.member import _x as x"):
        assert private_imports(planted("store/codec.py", line))


def test_modules_do_not_import_each_other_in_a_circle(modules):
    assert in_circles(modules) == IN_CIRCLES
    late = planted("cluster/base/errors.py", "def late():\n    from cluster.base.units import x")
    assert in_circles([*modules, late]) - IN_CIRCLES == {"cluster.base.errors", "cluster.base.units"}
