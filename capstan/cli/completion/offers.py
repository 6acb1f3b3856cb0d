"""Decides what can stand at the cursor. All commands are described here, so that none has to import its completers."""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

import click

from capstan.cli.command_table import COMMANDS
from capstan.cli.completion import names
from capstan.cli.typed_line import TypedLine, read_line
from capstan.lifecycle.options.option_names import shown_names

Source = Callable[[TypedLine, str], Iterable[str]]
"""Yields words for a line and the word begun at its end. They need not begin with that word."""
FILES, FOLDERS = "files", "folders"
_PLAIN = re.compile(r"[\w@%+=:,./-]+")
"""A shell inserts the words as they are, so no others are offered."""


@dataclass(frozen=True, slots=True)
class Offer:
    """Words with their descriptions, and whether the shell adds FILES or FOLDERS."""

    words: Iterable[tuple[str, str]] = ()
    paths: str = ""


def _fixed(*words: str) -> Source:
    return lambda line, begun: words


def _by_name(table: dict[str, Source]) -> dict[str, Source]:
    return {name: source for several, source in table.items() for name in several.split(", ")}


SOURCES = _by_name(
    {
        "--cluster": names.clusters,
        "--namespace": names.namespaces,
        "--from, --to, kill, pause, resume, restart, poweroff, poweron, isolate, partition": names.targets,
        "--machine, run-on MACHINE, node MACHINE": names.machines,
        "--component": names.hosts,
        "heal": names.faults,
        "get, describe, delete, label, scale, rollout WORDS": names.objects,
        "logs, exec POD, placement, container logs, container exec POD, container rm, container port": names.pods,
        "run, hunt, scenario show, scenario check, scenario convert": names.scenarios,
        "rollout ACTION": _fixed("status", "history", "undo", "pause", "resume", "restart"),
        "why": names.subjects,
        "top": names.measured,
        "create": names.generated,
        "--output": names.formats,
        "--world": _fixed("sim", "proc"),
        "--store": names.engines,
        "--faults": names.survival_faults,
        "--profile": _fixed("fast", "kubernetes"),
        "--runtime": _fixed("container", "process", "simulated"),
        "--pod-network": _fixed("loopback", "private"),
        "--dry-run": _fixed("none", "client", "server"),
    }
)
"""The sources for options, for all arguments of a command, and for one argument of a command."""
PATHS = {
    **dict.fromkeys(("-C", "--lab", "--resume", "--keep-failures", "replay", "lab up"), FOLDERS),
    **dict.fromkeys("--filename --out --values --scheduler-config --audit-policy --etcd-cacert".split(), FILES),
    **dict.fromkeys("--etcd-cert --etcd-key --etcd-password-file survive run hunt check".split(), FILES),
    **dict.fromkeys(("scenario show", "scenario check", "scenario convert", "run-on ARGV", "check-operator"), FILES),
}
"""The same for parameters that take paths as plain text. Those of the type Path or shown as FILE need no row."""


def offer_for(root: click.Command, words: Sequence[str], begun: str) -> Offer:
    """Returns what can complete `begun`, which follows `words`."""
    line = read_line(root, words)
    if line.name == "help" and not begun.startswith("-"):
        return _commands(read_line(root, line.arguments), begun)
    if line.waiting is not None:
        return _values(line, line.waiting, begun)
    if begun.startswith("-") and not line.has_ended_options:
        name, equals, value = begun.partition("=")
        option = line.option(name) if equals else None
        return _values(line, option, value, f"{name}=") if option else _options(line, begun)
    if isinstance(line.command, click.Group):
        return _commands(line, begun)
    argument = line.argument_at(len(line.arguments))
    return _values(line, argument, begun) if argument else _options(line, begun)


def _commands(line: TypedLine, begun: str) -> Offer:
    group, found = line.command, []
    if isinstance(group, click.Group) and not line.arguments:
        for name in (name for name in group.list_commands(line.context) if name.startswith(begun)):
            inner = group.get_command(line.context, name) if line.path else None  # the table spares the imports
            found.append((name, inner.get_short_help_str(80) if inner else COMMANDS[name][1]))
    return Offer(found)


def _options(line: TypedLine, begun: str) -> Offer:
    described = ((name, option.help or "") for option in line.known_options() for name in shown_names(option))
    return Offer([(name, " ".join(text.split())) for name, text in described if name.startswith(begun)])


def _values(line: TypedLine, parameter: click.Parameter, begun: str, prefix: str = "") -> Offer:
    is_option = isinstance(parameter, click.Option)
    keys = parameter.opts if is_option else [f"{line.name} {str(parameter.name).upper()}", line.name]
    paths = next((PATHS[key] for key in keys if key in PATHS), FILES if parameter.metavar == "FILE" else "")
    source = next((SOURCES[key] for key in keys if key in SOURCES), _fixed())
    if isinstance(parameter.type, click.Choice):
        source = _fixed(*parameter.type.choices)
    elif isinstance(parameter.type, click.Path):
        paths = FILES if parameter.type.file_okay else FOLDERS
    return Offer(((prefix + word, "") for word in _fitting(source(line, begun), begun)), paths)


def _fitting(words: Iterable[str], begun: str) -> Iterator[str]:
    seen = {""}
    for word in words:
        if word.startswith(begun) and word not in seen and _PLAIN.fullmatch(word):
            seen.add(word)
            yield word
