"""What a solution may import."""

import sys
from collections.abc import Sequence
from types import ModuleType
from typing import Any


def import_library(allowed: Sequence[str], name: str, *arguments: Any) -> Any:
    """Does what `__import__` does, for Python's library and the `allowed` modules. "module:name" allows one name."""
    if name.partition(".")[0] in sys.stdlib_module_names or name in allowed:
        return __import__(name, *arguments)
    if names := [entry.partition(":")[2] for entry in allowed if entry.startswith(f"{name}:")]:
        return _part_of(name, names, arguments[2])
    modules = dict.fromkeys(entry.partition(":")[0] for entry in allowed)
    offered = ", ".join(["its own files", "Python's library", *modules])
    raise ImportError(f"{name} is not available; a solution imports {offered}")


def _part_of(module: str, names: Sequence[str], fromlist: Sequence[str] | None) -> ModuleType:
    """Returns what `__import__` would return if the module had only these names."""
    for name in fromlist or ():
        if name not in (*names, "*"):
            raise ImportError(f"{name} is not available; from {module} a solution imports {', '.join(names)}")
    part, whole = ModuleType(module), __import__(module, fromlist=names)
    vars(part).update({name: getattr(whole, name) for name in names})
    while not fromlist and "." in module:
        module, _, last = module.rpartition(".")
        part, child = ModuleType(module), part
        setattr(part, last, child)
    return part
