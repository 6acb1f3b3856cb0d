"""Reads the public surface of a release from its source, and lists what of it cannot be used today."""

import ast
import dataclasses
import functools
import importlib
import inspect
import sys
from annotationlib import Format
from collections import defaultdict
from importlib.util import resolve_name
from inspect import Parameter
from pathlib import Path

import click

from cluster._legacy import names as old_names

FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
POSITIONAL = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
BY_KEYWORD = (Parameter.POSITIONAL_OR_KEYWORD, Parameter.KEYWORD_ONLY)
ABSENT = object()
signature = functools.partial(inspect.signature, annotation_format=Format.FORWARDREF)


@dataclasses.dataclass
class Function:
    parameters: list[tuple[str, object, bool]]
    """The name and kind of each parameter, and whether it is required. A method's `self` is left out."""
    is_async: bool = False


@dataclasses.dataclass
class Class:
    bases: list[str]
    members: dict[str, Function | None]
    """None stands for a field, an attribute or a property."""
    fields: dict[str, tuple[str, object, bool]] | None
    """The parameters that a dataclass or a NamedTuple makes of its fields."""


def is_public(name):
    return not name.startswith("_") or (name.endswith("__") and name not in ("__all__", "__slots__", "__post_init__"))


def last_name(node):
    """`c` of `a.b.c`, `c(...)` and `c[...]`."""
    if isinstance(node, ast.Call | ast.Subscript):
        return last_name(node.func if isinstance(node, ast.Call) else node.value)
    return getattr(node, "attr", None) or getattr(node, "id", "")


def keywords(node):
    return {k.arg: getattr(k.value, "value", None) for k in node.keywords} if isinstance(node, ast.Call) else {}


def targets(node):
    """What a statement assigns to."""
    found = node.targets[:] if isinstance(node, ast.Assign) else [node.target] if type(node) is ast.AnnAssign else []
    for target in found:
        found += [target.value] if isinstance(target, ast.Starred) else getattr(target, "elts", ())
    return found


def statements(body):
    """The statements of one scope, also those below `if`, `try`, `with` and `for`, but not those for type checkers."""
    for node in body:
        yield node
        is_hidden = isinstance(node, ast.If) and any(w in ast.unparse(node.test) for w in ("TYPE_CHECKING", "__main__"))
        if not isinstance(node, (*FUNCTIONS, ast.ClassDef)) and not is_hidden:
            for block in ("body", "orelse", "handlers", "finalbody"):
                yield from statements(getattr(node, block, ()))


def read_function(node, is_method=False):
    decorators = {last_name(decorator) for decorator in node.decorator_list}
    if decorators & {"property", "cached_property", "setter", "command", "group"}:
        return None
    a = node.args
    positional = [(p.arg, POSITIONAL[0]) for p in a.posonlyargs] + [(p.arg, POSITIONAL[1]) for p in a.args]
    parameters = [(name, kind, i < len(positional) - len(a.defaults)) for i, (name, kind) in enumerate(positional)]
    parameters += [(p.arg, BY_KEYWORD[1], d is None) for p, d in zip(a.kwonlyargs, a.kw_defaults, strict=True)]
    parameters += [(a.vararg.arg, Parameter.VAR_POSITIONAL, False)] if a.vararg else []
    parameters += [(a.kwarg.arg, Parameter.VAR_KEYWORD, False)] if a.kwarg else []
    for decorator in (d for d in node.decorator_list if last_name(d) == "renamed_arguments"):
        parameters += [(name, Parameter.KEYWORD_ONLY, False) for name in keywords(decorator)]
    has_self = is_method and "staticmethod" not in decorators
    return Function(parameters[has_self:], isinstance(node, ast.AsyncFunctionDef))


def read_class(node):
    bases = [last_name(base) for base in node.bases]
    dataclass = next((d for d in node.decorator_list if last_name(d) == "dataclass"), None)
    members, fields, kw_only = {}, {}, keywords(dataclass).get("kw_only")
    for child in statements(node.body):
        if isinstance(child, FUNCTIONS):
            members[child.name] = read_function(child, is_method=True)
            for inner in statements(child.body) if child.name in ("__init__", "__post_init__") else ():
                for target in targets(inner):
                    if isinstance(target, ast.Attribute) and getattr(target.value, "id", "") == "self":
                        members.setdefault(target.attr, None)
        elif isinstance(child, ast.ClassDef):
            members[child.name] = None
        members.update({target.id: None for target in targets(child) if isinstance(target, ast.Name)})
        if isinstance(child, ast.AnnAssign) and last_name(child.annotation) == "KW_ONLY":
            kw_only = True
        elif isinstance(child, ast.AnnAssign) and last_name(child.annotation) != "ClassVar":
            is_field = isinstance(child.value, ast.Call) and last_name(child.value) == "field"
            options = keywords(child.value) if is_field else {}
            is_required = not options.keys() & {"default", "default_factory"} if is_field else child.value is None
            if options.get("init", True):
                kind = BY_KEYWORD[bool(options.get("kw_only", kw_only))]
                fields[child.target.id] = (child.target.id, kind, is_required)
    return Class(bases, members, fields if dataclass or "NamedTuple" in bases else None)


@functools.cache
def read_module(text, package):
    """Returns the names that a module offers, and the origins of those that it imports."""
    names, imported = {}, {}
    for node in statements(ast.parse(text).body):
        if isinstance(node, FUNCTIONS):
            names[node.name] = read_function(node)
        elif isinstance(node, ast.ClassDef):
            names[node.name] = read_class(node)
        elif isinstance(node, ast.ImportFrom):
            origin = resolve_name("." * node.level + (node.module or ""), package)
            imported.update({alias.asname or alias.name: (origin, alias.name) for alias in node.names})
            names.update({alias.name: None for alias in node.names if alias.asname == alias.name})
        if isinstance(node, ast.Assign) and last_name(node.value) in ("TypeVar", "TypeVarTuple", "ParamSpec"):
            continue  # a type variable belongs to its function or class
        for name in (target.id for target in targets(node) if isinstance(target, ast.Name)):
            names.update(dict.fromkeys(ast.literal_eval(node.value) if name == "__all__" else [name]))
    return names, imported


class Release:
    """The modules of a release, from the text of each file by its path."""

    def __init__(self, sources):
        self.modules = {
            path.removesuffix(".py").removesuffix("/__init__").replace("/", "."): read_module(
                text, path.rpartition("/")[0].replace("/", ".")
            )
            for path, text in sorted(sources.items())
            if not any(part.startswith("_") and part != "__init__.py" for part in path.split("/"))
        }

    def lineage(self, module, name):
        """A class and those of its bases that are ours, the most distant first."""
        names, imported = self.modules.get(module, ({}, {}))
        if isinstance(names.get(name), Class):
            bases = [base for base in reversed(names[name].bases) if base != name]
            return [*(c for base in bases for c in self.lineage(module, base)), names[name]]
        return self.lineage(*imported[name]) if name in imported else []

    def members(self, module, name):
        """What a class has and inherits, with the `__init__` that is made of its fields."""
        members, fields = {}, {}
        for ancestor in self.lineage(module, name):
            if ancestor.fields is not None:
                fields |= ancestor.fields
                members["__init__"] = Function(list(fields.values()))
            members |= ancestor.members
        return members


def instance_attributes(cls):
    """The attributes of today's instances that their class does not show."""
    found = set()
    for base in cls.__mro__:
        found.update(inspect.get_annotations(base, format=Format.STRING))
        module = sys.modules[base.__module__]
        if getattr(module, "__file__", None) and module.__file__.endswith(".py"):
            written = read_module(Path(module.__file__).read_text(), module.__package__)[0].get(base.__name__)
            found.update(written.members if isinstance(written, Class) else ())
    return found


def call_faults(old, function, has_self):
    """How calls that fitted `old` fail with today's function, or with the adapter that takes those that do not fit."""
    adapter, renamed = None, {}
    while hasattr(function, "__wrapped__"):
        renamed = vars(function).get("_renamed", {}) | renamed
        adapter = vars(function).get("_adapter", adapter)
        function = function.__wrapped__
    faults = form_faults(old, function, has_self, renamed)
    if not faults or adapter is None:
        return faults
    faults = form_faults(old, getattr(adapter.load(), "__func__", adapter.load()), has_self, {})
    positional = [p for p in old.parameters if p[1] in POSITIONAL]
    for count in range(sum(p[2] for p in positional), len(positional) + 1):
        try:
            signature(function).bind(*[None] * (has_self + count))
        except TypeError:
            continue
        call = Function([(name, kind, True) for name, kind, _ in positional[:count]], old.is_async)
        if misread := [f for f in form_faults(call, function, has_self, renamed) if not f.startswith("no keyword")]:
            return [*faults, f"{count} arguments by position do not reach the adapter: {misread[0]}"]
    return faults


def form_faults(old, function, has_self, renamed):
    today = list(signature(function).parameters.values())[has_self:]
    kinds = {p.kind for p in today}
    positional = [p.name for p in today if p.kind in POSITIONAL]
    by_keyword = [p.name for p in today if p.kind in BY_KEYWORD]
    faults, given = [], set()
    for place, (name, kind, is_required) in enumerate(p for p in old.parameters if p[1] in POSITIONAL):
        if place >= len(positional):
            faults += [] if Parameter.VAR_POSITIONAL in kinds else [f"{name} is no longer argument {place + 1}"]
            continue
        is_named = kind in BY_KEYWORD and not name.startswith("_")
        if is_named and positional[place] not in (name, renamed.get(name)):
            faults.append(f"argument {place + 1} was {name} and is {positional[place]}")
        given |= {positional[place]} if is_required else set()
    for name, kind, is_required in old.parameters:
        if kind in BY_KEYWORD and not name.startswith("_"):
            given |= {renamed.get(name, name)} if is_required else set()
            if renamed.get(name, name) not in by_keyword and Parameter.VAR_KEYWORD not in kinds:
                faults.append(f"no keyword {name}")
        elif kind not in (*POSITIONAL, *BY_KEYWORD) and kind not in kinds:
            faults.append(f"no {'*' if kind is Parameter.VAR_POSITIONAL else '**'}{name}")
    required = [p.name for p in today if p.default is p.empty and p.kind in (*POSITIONAL, *BY_KEYWORD)]
    faults += [f"{name} is now required" for name in required if name not in given]
    if old.is_async != (inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)):
        if not old.is_async or not any(word in str(signature(function).return_annotation) for word in AWAITABLE):
            faults.append("is no longer async" if old.is_async else "is now async")
    return faults


AWAITABLE = ("Awaitable", "Future", "Coroutine", "AsyncIterator", "AsyncContextManager")


def function_faults(old, today, has_self=False):
    if inspect.isclass(today):
        is_made_by_new = today.__init__ is object.__init__
        return function_faults(old, today.__new__ if is_made_by_new else today.__init__, has_self=True)
    if not callable(today):
        return ["can no longer be called"]
    if inspect.ismethod(today):
        return call_faults(old, today.__func__, has_self=True)
    return call_faults(old, today, has_self)


def member_faults(old, cls, name):
    """What is wrong with one member of a class; `old` is None for a field, an attribute or a property."""
    if name == "__init__":
        return function_faults(old, cls)
    today = next((vars(base)[name] for base in cls.__mro__ if name in vars(base)), ABSENT)
    if isinstance(today, old_names._Attribute):
        first, _, rest = today.today.partition(".")
        return member_faults(None if rest else old, cls, first)
    if isinstance(today, old_names._Adapter):
        today = today.load()
    if today is ABSENT:
        is_there = name in instance_attributes(cls)
        return [] if is_there else [f"the {'method' if old else 'attribute'} {name} is missing"]
    if old is None or (name.startswith("__") and name != "__call__"):  # Python calls these, by position
        return []
    return function_faults(old, getattr(today, "__func__", today), has_self=not isinstance(today, staticmethod))


def missing(sources):
    """Lists what a program written for these sources can no longer do, one line for each module, name or member."""
    release, found = Release(sources), defaultdict(list)
    for path, (names, imported) in release.modules.items():
        try:
            module = importlib.import_module(path)
        except ImportError as error:
            needed_it_then = any(origin == error.name for origin, _ in imported.values())
            if not needed_it_then or error.name.partition(".")[0] in release.modules:  # else an extra is not installed
                found[path].append(f"the module cannot be imported: {error}")
            continue
        for name, old in names.items():
            if name.startswith("_"):
                continue
            try:
                today = getattr(module, name)
            except (AttributeError, ImportError) as error:
                is_plain = str(error) == f"module {path!r} has no attribute {name!r}"
                found[f"{path}.{name}"].append("the name is missing" if is_plain else repr(error))
                continue
            if isinstance(old, Function):
                today = getattr(today, name, None) if isinstance(today, old_names._CallableModule) else today
                found[f"{path}.{name}"] += function_faults(old, today)
            elif isinstance(old, Class) and not inspect.isclass(today):
                found[f"{path}.{name}"].append("is no longer a class")
            elif isinstance(old, Class):
                for member, was in release.members(path, name).items():
                    found[f"{path}.{name}.{member}"] += member_faults(was, today, member) if is_public(member) else []
    return [f"{name}: {'; '.join(faults)}" for name, faults in found.items() if faults]


def commands(command, path="capstan"):
    """Describes a click command and those below it: for each, its options by spelling and its arguments by place."""
    parameters, arguments = {}, [p for p in command.params if isinstance(p, click.Argument)]
    for p in command.params:
        takes = "nothing" if getattr(p, "is_flag", False) or getattr(p, "count", False) else f"{p.nargs}"
        traits = [f"takes {takes}", *["required"] * p.required, *["repeats"] * p.multiple]
        traits += [f"choice {choice}" for choice in getattr(p.type, "choices", ())]
        for spelling in [f"argument {arguments.index(p) + 1}"] if p in arguments else p.opts + p.secondary_opts:
            # A renamed option is required under its earlier names, which are the ones that old command lines have.
            is_new_name = getattr(p, "earlier", None) and spelling not in p.earlier
            parameters[spelling] = [trait for trait in traits if not (is_new_name and trait == "required")]
    found = {path: parameters}
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in {*command.list_commands(context), *command.commands}:
            found |= commands(command.get_command(context, name), f"{path} {name}")
    return found


def missing_commands(earlier, today):
    """Lists the command lines that were right by the description `earlier`, and are wrong by `today`."""
    faults = [f"{path}: the command is missing" for path in earlier if path not in today]
    for path in (path for path in earlier if path in today):
        for name, traits in earlier[path].items():
            now = today[path].get(name)
            if now is None:
                faults.append(f"{path} {name}: is missing")
                continue
            has_choices = any(trait.startswith("choice") for trait in now)
            lost = [t for t in traits if t not in [*now, "required"] and (has_choices or not t.startswith("choice"))]
            lost = [trait for trait in lost if "takes -1" not in now or not trait.startswith("takes")]
            faults += [f"{path} {name}: has lost '{trait}'" for trait in lost]
        for name, now in today[path].items():
            if "required" in now and "required" not in earlier[path].get(name, ()):
                faults.append(f"{path} {name}: is now required")
    return faults
