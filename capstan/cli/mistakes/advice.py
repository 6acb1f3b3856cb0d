"""Decides what kind of mistake a failed command line has, and words the error that names the way on."""

__lazy_modules__ = ["capstan.cli.mistakes.wrong_files"]

import inspect
import os
import re
from collections.abc import Sequence
from pathlib import Path

import click

from capstan.cli.command_table import AS_KUBECTL, COMMANDS
from capstan.cli.mistakes import intentions
from capstan.cli.mistakes.answers import Answers
from capstan.cli.mistakes.spelling import meant
from capstan.cli.mistakes.wrong_files import sort_of, use_of, wrong_file
from capstan.cli.typed_line import TypedLine, read_line
from capstan.lifecycle.options.option_names import shown_names
from cluster.base.errors import StatusError, UsageError
from cluster.base.files.state_search import find_cluster, is_cluster
from cluster.base.program import named_cluster

_WITH_VALUE = ("-n", "--namespace", "--cluster", "--name", "--context", "-o", "--output")
"""The word after one of these is its value, even if it is also the name of a command."""
_KUBECTL_FORMATS = ("jsonpath", "custom-columns", "go-template", "template")
_SUFFIXES = (".yaml", ".yml", ".json")
_VALUE_FIRST = (("delay", "DURATION"), ("loss", "SHARE"))
"""These faults begin with a value, where all others have their target."""
_OF_ONE_CLUSTER = ("up", "down", "status", "ui", "doctor", "federation up", "federation down", "federation status")


Failure = click.UsageError | UsageError | StatusError


def advise(error: Failure, root: click.Command, words: Sequence[str], folder: Path | None) -> Exception:
    """Returns an error that says more, or `error` itself, perhaps with a hint as its note. `folder` is -C's."""
    try:
        return _advise(error, root, words, folder)
    except OSError:  # the current folder was deleted
        return error


def _advise(error: Failure, root: click.Command, words: Sequence[str], folder: Path | None) -> Exception:
    line = read_line(root, words)
    if line.name == "help" and not line.unknown_options:
        line = read_line(root, line.arguments)
    answers = Answers(line, folder)
    if isinstance(error, click.NoSuchOption):
        return UsageError(error.message.rstrip("."), remedy=_for_option(error.option_name, answers))
    if isinstance(line.command, click.Group):
        return _unknown_command(line.command, answers) if line.arguments else error
    if found := _other_phrase(error, answers) or _file_without_option(answers):
        return found
    if isinstance(error, click.UsageError):
        return wrong_file(answers) or _wrong_usage(error, answers)
    if isinstance(error, UsageError) and error.place and (found := wrong_file(answers, error.place)):
        return found
    if hint := intentions.PHRASES.get(" ".join(words[:2])) or _hint(error, line):
        error.add_note(answers.fill(hint))
    return error


def _hint(error: UsageError | StatusError, line: TypedLine) -> str:
    """Returns what else the user may have meant, for an error that is right as it stands."""
    if isinstance(error, StatusError):
        if error.reason != "NotFound" or line.name not in ("logs", "exec", "placement"):
            return ""
        hint = f"`{{get pods -A}}` lists the pods, and `{line.name}` also takes deployment/NAME"
        return hint + "; `{logs --component store-0}` is for the cluster's own processes" * (line.name == "logs")
    if error.place == "-o" and line.name == "get" and line.values("-o")[-1].startswith(_KUBECTL_FORMATS):
        return "kubectl has more formats: `{kubectl}`"
    if error.place.startswith(("pod:", "pods:")) and error.place in line.words and error.status == 1:
        return "`{get pods -A --show-labels}` lists the pods with their labels"
    has_target_first = (line.name, error.place) in _VALUE_FIRST and line.arguments[0][:1].isalpha()
    return intentions.ARGUMENTS[line.name] if has_target_first else ""


def _see_help(answers: Answers) -> str:
    return f"see `{answers.command(*answers.line.path, '--help')}`"


def _unknown_command(group: click.Group, answers: Answers) -> UsageError:
    line = answers.line
    word, names = line.arguments[0], group.list_commands(line.context)
    name = " ".join([*line.path, word])
    if answer := intentions.COMMANDS.get(" ".join(line.words[:2])) or intentions.COMMANDS.get(name):
        remedy = answers.fill(answer)
    elif not line.path and _is_kind(word):
        remedy = answers.fill(f"`{{get {word}}}` lists these objects")
    elif near := meant(word, names):
        lines = (repr(each) if line.path else f"{each!r} ({_summary(each)})" for each in near)
        remedy = f"did you mean {' or '.join(lines)}?"
    elif sort := sort_of(Path(word)):
        remedy = f"it holds {sort.value[0]}: {use_of(sort, word, answers)}"
    elif line.path:
        remedy = f"`{line.name}` has {', '.join(names)}; {_see_help(answers)}"
    else:
        remedy = answers.fill("`{help --all}` lists all commands")
    return UsageError(f"unknown command {name!r}", remedy=remedy)


def _summary(command: str) -> str:
    text = COMMANDS[command][1].rstrip(".")
    return text[0].lower() + text[1:]


def _is_kind(word: str) -> bool:
    from cluster.api.kinds import KINDS  # a slow import that the table of intentions does without

    return any(word in (kind.plural, kind.singular, *kind.short_names) for kind in KINDS.values())


def _for_option(name: str, answers: Answers) -> str:
    """Returns the remedy for an option that the command does not have."""
    line = answers.line
    if words := _command_first(line):
        return f"options stand after the command: `{answers.command(*words)}`"
    if name == "--name" and (answer := intentions.PHRASES.get(" ".join(line.words[:2]))):  # kind's `delete cluster`
        return answers.fill(answer)
    if answer := intentions.OPTIONS.get(" ".join([*line.path, name])):
        return answers.fill(answer)
    shown = [each for option in line.known_options() for each in shown_names(option)]
    if (ours := intentions.OTHER_NAMES.get(name, "")).partition(" ")[0] in shown:
        return f"use {ours}; {_see_help(answers)}"
    # `-workers` is read as several short options, so the whole word has to be compared.
    typed = name if name.startswith("--") else next((word for word in line.words if word.startswith(name)), name)
    if near := meant(typed, shown):
        return f"did you mean {' or '.join(near)}?"
    if line.name == "exec" and "--" not in line.words and len(line.arguments) > 1:
        return answers.fill("the command stands after two dashes: `{exec POD -- COMMAND}`")
    if line.name in AS_KUBECTL:
        return _see_help(answers) + answers.fill("; if it is an option of kubectl, use `{kubectl}`")
    return _see_help(answers)


def _command_first(line: TypedLine) -> list[str]:
    """Returns the words with the options that stand before a command moved behind it, or none if there are none."""
    if not isinstance(line.command, click.Group):
        return []
    words, names, start = line.words, line.command.list_commands(line.context), len(line.path)
    end = words.index("--") if "--" in words else len(words)
    for at in range(start + 1, end):
        if words[at] in names and words[at - 1] not in _WITH_VALUE:
            return [*words[:start], *words[at:end], *words[start:at], *words[end:]]
    return []


def _other_phrase(error: Failure, answers: Answers) -> UsageError | None:
    words = answers.line.words[:2]
    if not (answer := intentions.PHRASES.get(" ".join(words))) or isinstance(error, StatusError):
        return None
    if words[0] == "node":
        return UsageError("`node` only adds and removes workers", remedy=answers.fill(answer))
    if words[0] not in AS_KUBECTL:
        return None
    has_cluster = is_cluster(find_cluster(named_cluster(answers.line.words)))
    if has_cluster and isinstance(error, UsageError) and error.place not in words:
        return None  # the cluster may have such a kind, and the error is about something else
    status = error.status if isinstance(error, UsageError) else 2
    return UsageError(f"`{words[0]}` takes a kind of Kubernetes object", remedy=answers.fill(answer), status=status)


def _file_without_option(answers: Answers) -> UsageError | None:
    line = answers.line
    if line.name not in ("apply", "create", "delete") or not line.arguments:
        return None
    takes_no_names = line.name == "apply"  # for the others, a folder `pods` may be there by chance
    if not all(word.endswith(_SUFFIXES) or takes_no_names and os.path.exists(word) for word in line.arguments):
        return None
    words = [part for word in line.words for part in (("-f", word) if word in line.arguments else (word,))]
    return UsageError("a file has to follow -f", place=line.arguments[0], remedy=f"use `{answers.command(*words)}`")


def _wrong_usage(error: click.UsageError, answers: Answers) -> Exception:
    """Advises on what click has refused, other than an unknown option."""
    line, text = answers.line, error.format_message().rstrip(".").replace("\n\t", " ")
    extra = [word for at, word in enumerate(line.arguments) if line.argument_at(at) is None]
    switch = next(((option, value) for option, value in line.options if option.is_flag and value), None)
    if switch is not None:
        option, is_off = switch[0], switch[1].lower() in ("false", "no", "0")
        names = [name for name in shown_names(option) if (name in option.secondary_opts) == is_off]
        return UsageError(text, remedy=f"write {names[-1]} alone" if names else "leave it out")
    if line.waiting is not None and line.waiting.help:
        return UsageError(text, remedy=f"its help says: {line.waiting.help}")
    if extra and not isinstance(error, click.BadParameter):
        if len(extra) == 1 and line.name in _OF_ONE_CLUSTER and re.fullmatch(r"[A-Za-z][\w-]*", extra[0]):
            return UsageError(text, remedy=_for_word_after_cluster_command(extra[0], answers))
        if answer := intentions.ARGUMENTS.get(line.name):
            return UsageError(text, remedy=answers.fill(answer))
    if isinstance(error, click.BadParameter) and not isinstance(error, click.MissingParameter):
        return error
    return UsageError(text, remedy=f"{_usage(line)}; {_see_help(answers)}")


def _for_word_after_cluster_command(word: str, answers: Answers) -> str:
    line = answers.line
    if line.option(f"--{word}"):
        return f"options begin with two dashes: --{word}"
    if line.name in ("up", "down") and re.fullmatch(r"(worker|master)-\d+", word):
        return answers.fill(f"for one machine use `{{{'poweron' if line.name == 'up' else 'poweroff'} {word}}}`")
    return f"to name a cluster, write --cluster {word}"


def _usage(line: TypedLine) -> str:
    """Returns the first example of the command's help, or else its form."""
    examples = inspect.cleandoc(line.command.help or "").partition("\b\n")[2]
    if examples.startswith(f"{line.name} "):
        return "for example: `{}`".format(re.split(r"\n| {2}", examples)[0])
    pieces = [piece for piece in line.command.collect_usage_pieces(line.context) if piece != "[OPTIONS]"]
    return f"the form is `{' '.join([line.name, *pieces, '[OPTIONS]'])}`"
