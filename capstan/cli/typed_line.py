"""Sorts the words of a command line into command, options and arguments, also if the line is wrong or unfinished.

Click's own parser stops at the first mistake and runs the callbacks of options, so completion and advice use this one.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field

import click


class StartsByDefault(click.Group):
    """A group that means its command `default` unless it is given another."""

    default = "start"

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        bare = not args or (args[0].startswith("-") and args[0] not in ctx.help_option_names)
        return super().parse_args(ctx, [self.default, *args] if bare else args)


@dataclass(slots=True)
class TypedLine:
    """What the words after the program's name say."""

    words: Sequence[str]
    context: click.Context
    """The context of the innermost command that the words name."""
    path: list[str] = field(default_factory=list)
    options: list[tuple[click.Option, str]] = field(default_factory=list)
    arguments: list[str] = field(default_factory=list)
    """For a group, the first of them is a command that it does not have."""
    unknown_options: list[str] = field(default_factory=list)
    waiting: click.Option | None = None
    """The option whose value would be the next word."""
    has_ended_options: bool = False

    @property
    def command(self) -> click.Command:
        return self.context.command

    @property
    def name(self) -> str:
        """The command with its group, such as `store backup`."""
        return " ".join(self.path)

    def known_options(self) -> list[click.Option]:
        return [each for each in self.command.get_params(self.context) if isinstance(each, click.Option)]

    def option(self, name: str) -> click.Option | None:
        return next((each for each in self.known_options() if name in (*each.opts, *each.secondary_opts)), None)

    def values(self, name: str) -> list[str]:
        """Returns what was given for an option, under any of its names."""
        return [value for option, value in self.options if name in option.opts]

    def argument_at(self, position: int) -> click.Argument | None:
        """Returns the argument that takes the word at this position, or None if the command takes fewer words."""
        declared = [each for each in self.command.params if isinstance(each, click.Argument)]
        return next((each for at, each in enumerate(declared) if at == position or each.nargs < 0), None)


def read_line(root: click.Command, words: Sequence[str]) -> TypedLine:
    line = TypedLine(words, click.Context(root, info_name="capstan", **root.context_settings))
    for word in words:
        if line.waiting is not None:
            line.options.append((line.waiting, word))
            line.waiting = None
        elif line.has_ended_options or word == "-" or not word.startswith("-"):
            _add_word(line, word)
        elif word == "--":
            line.has_ended_options = True
        else:
            if isinstance(line.command, StartsByDefault) and word not in line.context.help_option_names:
                _add_word(line, line.command.default)
            _add_option(line, word)
    return line


def _add_word(line: TypedLine, word: str) -> None:
    is_sound = not line.arguments and not line.unknown_options
    if is_sound and isinstance(line.command, click.Group) and (inner := line.command.get_command(line.context, word)):
        line.context = click.Context(inner, line.context, word, **inner.context_settings)
        line.path.append(word)
    else:
        line.arguments.append(word)
        line.has_ended_options |= not line.context.allow_interspersed_args


def _add_option(line: TypedLine, word: str) -> None:
    is_long = word.startswith("--")
    name, equals, value = word.partition("=") if is_long else (word[:2], "", word[2:])
    option = line.option(name)
    if option is None:
        line.unknown_options.append(name)
    elif option.is_flag and value and not is_long:  # several switches in one word, as in -it
        line.options.append((option, ""))
        _add_option(line, f"-{value}")
    elif option.is_flag or equals or value:
        line.options.append((option, value))
    else:
        line.waiting = option
