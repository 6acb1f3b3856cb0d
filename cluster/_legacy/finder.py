"""The hook in Python's import system through which the paths of earlier releases go on working.

An old path names the very module that lies in a wing today, so patches and `is` work through either path. That gives
no warning, since the new path is private. A module that is gone altogether is made from its row in `names`, and warns.
"""

import importlib
import sys
from collections.abc import Sequence
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from types import CodeType, ModuleType

from cluster._legacy import names, paths

_OURS = ("cluster.", "nodes.", "store.", "bench.")


class _Alias(Loader):
    """Loads nothing, and puts another module into `sys.modules`, from where the import statement takes its result."""

    def __init__(self, target: str) -> None:
        self._target = target

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = importlib.import_module(self._target)

    def get_code(self, fullname: str) -> CodeType:
        """Returns what `python -m` runs under the old path."""
        return compile(f"import runpy; runpy.run_module({self._target!r}, None, '__main__', True)", fullname, "exec")


class _Finder(MetaPathFinder):
    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if not fullname.startswith(_OURS):
            return None
        if (place := paths.today(fullname)) != fullname:
            package = importlib.import_module(place.rpartition(".")[0])
            if spec := _on_disk(place, package.__path__):
                alias = ModuleSpec(fullname, _Alias(place), origin=spec.origin)
                alias.submodule_search_locations = spec.submodule_search_locations
                return alias
            return names.gone_module(fullname) if names.has_row(fullname) else None
        if not names.has_row(old := paths.earlier(fullname)):
            return None
        if spec := _on_disk(fullname, path):
            return _with_old_names(spec, old)
        # `from cluster.api import births` asks for the name below the package's own, which is that in the wing.
        return names.gone_module(old) if old == fullname else ModuleSpec(fullname, _Alias(old))


def _on_disk(name: str, path: Sequence[str] | None) -> ModuleSpec | None:
    """Finds a module's file. A folder that holds only the byte code of an earlier release is no module."""
    spec = PathFinder.find_spec(name, path)
    return spec if spec is not None and spec.loader is not None else None


def _with_old_names(spec: ModuleSpec, old: str) -> ModuleSpec:
    assert spec.loader is not None
    execute = spec.loader.exec_module

    def exec_module(module: ModuleType) -> None:
        execute(module)
        names.add_old_names(module, old)

    spec.loader.exec_module = exec_module  # type: ignore[method-assign]
    return spec


def install(package: str) -> None:
    """Installs the hook, and lets a top package have the modules that have left it as attributes."""
    if not any(isinstance(finder, _Finder) for finder in sys.meta_path):
        sys.meta_path.insert(0, _Finder())
    names.add_old_names(sys.modules[package], package)
