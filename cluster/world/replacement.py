"""A component of the user's in the place of one of ours (`up --replace`)."""

import difflib
import importlib
import inspect
import sys
import traceback
from annotationlib import Format, ForwardRef
from collections.abc import Mapping
from dataclasses import dataclass, field, fields, is_dataclass
from typing import Any

from cluster.base.errors import UsageError
from cluster.base.user_sources import note_module
from cluster.config.spec import UPSTREAM, parse
from cluster.world.host import Component, Host
from cluster.world.interface import Spec, resolve

SIGNATURE = "async def {}(host, config)"
_FACE, _OWN_HOST = "cluster.own_hosts.face", "cluster.own_hosts.component:run"
"""These lie in a higher layer, so they are named and not imported."""
_SERVERS = ("cluster.apiserver.", "cluster.balancer.")


@dataclass(frozen=True, slots=True)
class Config:
    """`target`: "FOLDER/module:function". `original` and `config`: the Spec that it replaces."""

    target: str
    original: str
    config: Mapping[str, Any]
    around: Mapping[str, Any] = field(default_factory=dict)
    """What a function that asks for a `capstan.Host` learns of its cluster. It is empty where none can serve."""


async def run(host: Host, config: Config) -> None:
    await load(config)(host)


def load(config: Config) -> Component:
    """It gets the original's Config, or if its module has a dataclass of that name, the fields that this names."""
    folder, _, target = config.target.rpartition("/")
    name, _, attribute = target.partition(":")
    if folder not in sys.path:
        sys.path.append(folder)  # last, so that a user's queue.py or store/ does not hide ours
    try:
        module = importlib.import_module(name)
    except (Exception, SystemExit) as error:
        raise _import_error(error, folder, name) from None
    function: Any = getattr(module, attribute, None)
    if _asks_for_face(function):
        return _with_face(config, str(module.__file__), attribute)
    note_module(module)
    if not _is_component(function):
        place = getattr(module, "__file__", None) or name
        raise UsageError(f"{attribute!r} is not a component there", place=place, remedy=SIGNATURE.format(attribute))
    kind: Any = getattr(module, "Config", None)
    if not (isinstance(kind, type) and is_dataclass(kind)):
        kind = importlib.import_module(config.original.partition(":")[0]).Config
    given = {each.name: config.config[each.name] for each in fields(kind) if each.name in config.config}
    parsed = parse(kind, given, place=f"{name}.Config")
    return lambda host: function(host, parsed)


def _asks_for_face(function: Any) -> bool:
    """Returns whether the function takes no `config`, or says that its first parameter is a `capstan.Host`."""
    if not inspect.iscoroutinefunction(function) or not (parameters := _signature(function).parameters):
        return False
    stated = next(iter(parameters.values())).annotation
    if isinstance(stated, ForwardRef):
        stated = stated.__forward_arg__
    if isinstance(stated, str) and stated != "capstan.Host":
        stated = function.__globals__.get(stated)
    is_face = stated == "capstan.Host" or getattr(stated, "__module__", "") == _FACE
    return is_face or not _is_component(function)


def _with_face(config: Config, file: str, function: str) -> Component:
    if not config.around or config.original.startswith(_SERVERS):
        text = "a `capstan.Host` cannot take the place of a store, an apiserver or a balancer"
        raise UsageError(text, place=file, remedy=SIGNATURE.format(function))
    return resolve(Spec(_OWN_HOST, {"file": file, "function": function, "around": config.around}))


def _signature(function: Any) -> inspect.Signature:
    """Returns the signature also if an annotation has a name that is imported only for type checkers."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF)


def _is_component(function: Any) -> bool:
    try:
        _signature(function).bind("host", "config")
    except TypeError, ValueError:
        return False
    return inspect.iscoroutinefunction(function)


def _import_error(error: BaseException, folder: str, name: str) -> UsageError:
    if isinstance(error, ModuleNotFoundError) and f"{name}.".startswith(f"{error.name}."):
        remedy = f"a file {name.replace('.', '/')}.py in {folder}, or `--replace none`"
        if difflib.get_close_matches(name.lower(), [UPSTREAM]):
            remedy = f"did you mean {UPSTREAM!r}, which is Kubernetes' own program?"
        return UsageError(f"there is no module {name!r}", place="--replace", remedy=remedy)
    own = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.name == "<module>"]
    place = f"{own[0].filename}:{own[0].lineno}" if own else name
    return UsageError(f"{type(error).__name__}: {error}", place=place, remedy="mend it, so that it can be imported")
