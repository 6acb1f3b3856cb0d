"""Follows a command line, and the shell scripts in it, without running anything. Only `sleep` takes time."""

import math
import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from copy import copy
from dataclasses import dataclass, field
from itertools import count

from nodes.container_model import commands
from nodes.container_model.commands import INTEGER, UNKNOWN, known, refuse
from nodes.container_model.syntax import (
    NAME,
    Command,
    For,
    Group,
    If,
    NotFollowedError,
    Part,
    Redirection,
    Script,
    Simple,
    While,
    Word,
    parse,
)

MOST_COMMANDS, MOST_FOR_A_LOG = 5_000, 50_000
"""How many commands are followed to find out how a script ends, and to write its log."""
LONGEST_VALUE, LONGEST_OUTPUT, MOST_SHELLS = 100_000, 1_000_000, 3
STDOUT, STDERR = 1, 2
SHELLS = ("sh", "ash", "dash", "bash")
_PROGRAMS = (*SHELLS, "sleep", "true", "false", "echo", "date", "seq", "test", "[", "tail")
_SET_ELSEWHERE = re.compile(
    r"[$_0]|HOME|PATH|(?:OLD)?PWD|P?PID|E?UID|GROUPS|S?RANDOM|SECONDS|EPOCH\w+|LINENO|IFS|PS\d|OPT(?:IND|ERR)|LANG|TERM"
    r"|SHELL\w*|SHLVL|HOST(?:NAME|TYPE)|(?:OS|MACH)TYPE|PIPESTATUS|JOB_COMPLETION_INDEX|(?:BASH|CAPSTAN_|POD_)\w*"
    r"|\w+_SERVICE_(?:HOST|PORT\w*)|\w+_PORT_\d+_\w+"
)
"""Variables that a shell, the runtime or the cluster may set. Any other that the manifest does not set is unset."""
_READ_BY_THE_SHELL = re.compile(r"PATH|IFS|P?PID|E?UID|RANDOM|SECONDS|LINENO|OPTIND|_")
_PATTERN = re.compile(r"[*?]|\[.*\]|\{.*(?:,|\.\.).*\}|^~", re.DOTALL)
_SEPARATORS = re.compile(r"[ \t\n]+")

_Sink = int | list[str] | None
"""Where output goes: STDOUT or STDERR of the container, the text of a `$(...)`, or nowhere."""


@dataclass(frozen=True, slots=True)
class Surroundings:
    """What a command finds in its container. `writable` has the folders in which a file can certainly be made."""

    env: Mapping[str, str] = field(default_factory=dict)
    writable: Sequence[str] = ()
    working_dir: str = "/"


@dataclass(frozen=True, slots=True)
class Outcome:
    """What a command line does. `seconds` is math.inf if it never ends. `output` has the second, the descriptor and the
    text of each write. `not_followed` names what the simulator does not know; the rest then tells how far it came."""

    seconds: float
    status: int
    output: tuple[tuple[float, int, str], ...]
    not_followed: str = ""


def follow(argv: Sequence[str], around: Surroundings, started_at: float = 0.0, until: float | None = None) -> Outcome:
    """Returns what the command line does if it starts at that time since 1970.

    An endless loop is left as soon as it is recognised. With `until`, it goes on for so many seconds instead."""
    run = _Run(around, started_at, until)
    seconds, status, not_followed = None, 0, ""
    try:
        status = _Shell(run, dict(around.env)).program(argv)
    except _EndlessError:
        seconds = math.inf
    except NotFollowedError as error:
        not_followed = str(error)
    return Outcome(run.seconds if seconds is None else seconds, status, tuple(run.output), not_followed)


class _EndlessError(Exception):
    """The script does not end, or not within the time that was asked for."""


class _ExitError(Exception):
    """The shell or subshell ends, with its present status."""


class _JumpError(Exception):
    """Leaves the body of a loop. Its text is `break` or `continue`."""


@dataclass(slots=True)
class _Run:
    """What all shells of one command line share."""

    around: Surroundings
    started_at: float
    until: float | None
    seconds: float = 0.0
    commands: int = 0
    written: int = 0
    output: list[tuple[float, int, str]] = field(default_factory=list)

    def count(self) -> None:
        self.commands += 1
        if self.commands > (MOST_COMMANDS if self.until is None else MOST_FOR_A_LOG):
            raise NotFollowedError(f"a script that runs more than {MOST_COMMANDS:,} commands")

    def sleep(self, seconds: float) -> None:
        self.seconds += seconds
        if self.seconds == math.inf or (self.until is not None and self.seconds > self.until):
            raise _EndlessError


class _Shell:
    """The state of one shell process."""

    def __init__(self, run: _Run, variables: dict[str, str]) -> None:
        self._run = run
        self.variables = variables
        self._exported = frozenset(variables)
        self._arguments: Sequence[str] = ()
        self._options: frozenset[str] = frozenset()
        self.sinks: Mapping[int, _Sink] = {STDOUT: STDOUT, STDERR: STDERR}
        self._status = 0
        self._last_output: int | None = None
        """The status of the last `$(...)` in the present command."""
        self._tested = False
        """Whether the present command is a condition, whose failure `set -e` ignores."""
        self.in_loop = self.in_output = False
        self._shells = 0

    def _fork(self) -> _Shell:
        child = copy(self)
        child.variables, child.in_loop = dict(self.variables), False
        return child

    def to_the_end(self, script: Script) -> int:
        try:
            self._script(script)
        except _ExitError:
            return self._status
        return self._status

    # ── compound commands ────────────────────────────────────────────────────────────────────────────────────

    def _script(self, script: Script, *, tested: bool = False) -> None:
        outer, links = self._tested, script.links
        try:
            for number, link in enumerate(links, 1):
                if link.after and (link.after == "&&") != (self._status == 0):
                    continue
                self._tested = outer or tested or link.negated or (number < len(links) and bool(links[number].after))
                self._command(link.command)
                if link.negated:
                    self._status = int(not self._status)
        finally:
            self._tested = outer

    def _command(self, command: Command) -> None:
        self._run.count()
        match command:
            case Simple():
                self._finish(self._simple(command))
            case Group(body, subshell=True):
                self._finish(self._fork().to_the_end(body))
            case Group(body):
                self._script(body)
            case If(condition, then, otherwise):
                self._script(condition, tested=True)
                if self._status and not otherwise.links:
                    self._status = 0
                else:
                    self._script(otherwise if self._status else then)
            case For(name, words, body):
                values = known(self._fields(words), "a `for` loop")
                self._status = self._status if values else 0
                for value in values:
                    self._assign(name, value)
                    if not self.round(body):
                        break
            case While():
                self._while(command)

    def _finish(self, status: int) -> None:
        self._status = status
        if status and "e" in self._options:
            if self.in_output:  # bash goes on, and dash does not
                raise NotFollowedError("a failure inside `$(...)` under `set -e`")
            if not self._tested:
                raise _ExitError

    def round(self, body: Script) -> bool:
        """Runs a loop's body once, and returns whether the loop goes on."""
        outer, self.in_loop = self.in_loop, True
        try:
            self._script(body)
        except _JumpError as jump:
            self._status = 0
            return str(jump) == "continue"
        finally:
            self.in_loop = outer
        return True

    def admits(self, loop: While) -> bool:
        outer, self.in_loop = self.in_loop, False
        self._script(loop.condition, tested=True)
        self.in_loop = outer
        return bool(self._status) == loop.until

    def _while(self, loop: While) -> None:
        status, before = 0, dict(self.variables)
        for rounds in count(1):
            if not self.admits(loop):
                self._status = status
                return
            if not self.round(loop.body):
                return
            status = self._status
            if rounds in (1, 3) and self._run.until is None and self._never_ends(loop, before):
                raise _EndlessError

    def _never_ends(self, loop: While, before: Mapping[str, str]) -> bool:
        """Tries one round in which all that has changed since `before` is unknown. If that round decides nothing by
        those variables and changes no others, every later round is like it."""
        trial, run = self._fork(), self._run
        changed = {name: value for name, value in self.variables.items() if before.get(name) != value}
        for name, value in changed.items():
            trial.variables[name] = UNKNOWN + "1" if _is_number(value) else _any_text(name)
        start, seconds, lines = trial.state(), run.seconds, len(run.output)
        trial.sinks = {number: None if isinstance(sink, list) else sink for number, sink in self.sinks.items()}
        try:
            goes_on = trial.admits(loop) and trial.round(loop.body)
            # A text that is appended to itself grows until the container is killed for its memory.
            grows = any(_any_text(n) in trial.variables[n] != _any_text(n) for n in changed)
            return goes_on and not grows and trial.widened(changed) == start
        except NotFollowedError, _ExitError:
            return False
        finally:
            run.seconds = seconds
            del run.output[lines:]

    def state(self) -> tuple[object, ...]:
        return dict(self.variables), self._status, self._options, self._exported

    def widened(self, names: Mapping[str, str]) -> tuple[object, ...]:
        for name, value in names.items():
            is_number = _is_number(value) and _is_number(self.variables[name])
            self.variables[name] = UNKNOWN + "1" if is_number else _any_text(name)
        return self.state()

    # ── words ────────────────────────────────────────────────────────────────────────────────────────────────

    def _variable(self, name: str, *, may_be_unset: bool = False) -> str:
        if name == "?":
            return str(self._status)
        if name == "#":
            return str(len(self._arguments[1:]))
        if name.isdigit() and int(name) < len(self._arguments):
            return self._arguments[int(name)]
        if name in self.variables:
            return self.variables[name]
        if _SET_ELSEWHERE.fullmatch(name):
            return f"{UNKNOWN}${name}"
        if "u" in self._options and not may_be_unset:
            raise NotFollowedError(f"the unset variable {name} under `set -u`")
        return ""

    def _assign(self, name: str, value: str) -> None:
        if _READ_BY_THE_SHELL.fullmatch(name):
            raise NotFollowedError(f"a change of {name}")
        self.variables[name] = value

    def _value(self, part: Part) -> str:
        if isinstance(part.inner, Script):
            child, pieces = self._fork(), list[str]()
            child.sinks, child.in_output = {**self.sinks, STDOUT: pieces}, True
            self._last_output = child.to_the_end(part.inner)
            return "".join(pieces).rstrip("\n")
        if part.kind == "arithmetic":
            return commands.arithmetic(self._text(part.inner or ()), self._variable)
        if part.kind == "text":
            return part.text
        if part.text == "?" and self._last_output is not None:  # bash has the new status here, and dash the old one
            raise NotFollowedError("`$?` after `$(...)` in one command")
        return self._variable(part.text, may_be_unset=part.inner is not None) or self._text(part.inner or ())

    def _values(self, word: Word) -> Iterator[tuple[Part, str]]:
        length = 0
        for part in word:
            value = self._value(part)
            if (length := length + len(value)) > LONGEST_VALUE:
                raise NotFollowedError(f"a word of more than {LONGEST_VALUE:,} characters")
            yield part, value

    def _text(self, word: Word) -> str:
        text = "".join(value for _, value in self._values(word))
        return UNKNOWN + text if word and not word[0].quoted and word[0].text.startswith("~") else text

    def _fields(self, words: Sequence[Word]) -> list[str]:
        """Expands words and splits them at blanks. One that might match names of files becomes unknown."""
        fields: list[str] = []
        for word in words:
            mine: list[str] = []
            is_open, unquoted = False, ""
            for part, value in self._values(word):
                is_whole = part.quoted or part.kind == "text" or UNKNOWN in value
                unquoted += "x" if part.quoted else value
                for number, piece in enumerate([value] if is_whole else _SEPARATORS.split(value)):
                    is_open &= not number
                    if is_open:
                        mine[-1] += piece
                    elif piece or part.quoted:
                        mine.append(piece)
                        is_open = True
            fields += [UNKNOWN + each for each in mine] if _PATTERN.search(unquoted) else mine
            if sum(map(len, fields)) > LONGEST_VALUE:
                raise NotFollowedError(f"a command of more than {LONGEST_VALUE:,} characters")
        return fields

    # ── simple commands ──────────────────────────────────────────────────────────────────────────────────────

    def _simple(self, command: Simple) -> int:
        self._last_output = None
        words = self._fields(command.words)
        if words and command.assignments:
            raise NotFollowedError("an assignment before a command")
        for name, word in command.assignments:
            self._assign(name, self._text(word))
        with self._redirected(command.redirections):
            status, self._last_output = self._last_output, None
            if words and words[0] == "export" and not all(map(_is_one_field, command.words)):
                raise refuse("export")  # older shells split the value at its blanks
            return self._builtin(words[0], words[1:]) if words else status or 0

    @contextmanager
    def _redirected(self, redirections: Sequence[Redirection]) -> Iterator[None]:
        outer, around = self.sinks, self._run.around
        sinks = dict(outer)
        for each in redirections:
            target = " ".join(known(self._fields([each.target]), "a redirection"))
            folder, name = posixpath.split(posixpath.join(around.working_dir, target))
            if each.copies and target in ("1", "2"):
                sinks[each.descriptor] = sinks[int(target)]
            elif each.copies or not re.fullmatch(r"\.?\w[\w.-]{0,200}", name):
                raise NotFollowedError("this redirection")
            elif target == "/dev/null" or folder in around.writable:
                sinks[each.descriptor] = None
            else:
                raise NotFollowedError(f"whether it can write to {folder[:60]}")
        self.sinks = sinks
        try:
            yield
        finally:
            self.sinks = outer

    def _builtin(self, name: str, words: Sequence[str]) -> int:
        match [name, *words]:
            case [":", *_]:
                return 0
            case ["exit"]:
                raise _ExitError
            case ["exit", number] if INTEGER.fullmatch(known(words, "`exit`")[0]) and 0 <= int(number) < 2**31:
                self._status = int(number) & 0xFF
                raise _ExitError
            case ["exec", _, *_]:
                self._status = self.program(words)
                raise _ExitError
            case ["break" | "continue"] if self.in_loop:
                raise _JumpError(name)
            case ["set", option, *_] if all(re.fullmatch(r"[-+][eux]+", word) for word in words):
                for option in words:
                    letters = frozenset(option[1:])
                    self._options = self._options | letters if option[0] == "-" else self._options - letters
                return 0
            case ["export", _, *_] if all(NAME.fullmatch(word.partition("=")[0]) for word in words):
                for variable, equals, value in (word.partition("=") for word in words):
                    if equals:
                        self._assign(variable, value)
                    self._exported |= {variable}
                return 0
            case ["exit" | "exec" | "break" | "continue" | "set" | "export", *_]:
                raise refuse(name)
        return self.program([name, *words])

    def program(self, argv: Sequence[str]) -> int:
        """Runs a command that exists as a file too, and returns its status."""
        path, *words = argv
        folder, _, name = known([path], "a command")[0].rpartition("/")
        if name not in _PROGRAMS or path not in (name, f"/bin/{name}", f"/usr/bin/{name}"):
            raise NotFollowedError(f"the program `{(path.split() or [''])[0][:60]}`")
        if not folder and not {"/bin", "/usr/bin"} & set(self.variables.get("PATH", "/bin").split(":")):
            raise NotFollowedError(f"whether `{name}` is in this PATH")
        match [name, *words]:
            case ["true" | "false", *_]:
                return int(name == "false")
            case ["test", *rest] | ["[", *rest, "]"]:
                return int(not commands.holds(rest))
            case ["sleep", *_]:
                self._run.sleep(commands.seconds_of_sleep(words))
            case ["tail", "-f" | "-F", "/dev/null"]:
                self._run.sleep(math.inf)
            case ["echo", *_]:
                self._write(commands.echo(words))
            case ["date", *_]:
                self._write(commands.date(words, self._run.started_at + self._run.seconds))
            case ["seq", *_]:
                self._write(commands.seq(words))
            case _ if name in SHELLS:
                return self._shell(name, words)
            case _:
                raise refuse(name)
        return 0

    def _shell(self, name: str, words: Sequence[str]) -> int:
        if not words and not self._shells:  # it has no input
            return 0
        letters = ""
        while words and re.fullmatch(r"-[ceux]+", words[0]):
            letters, words = letters + words[0][1:], words[1:]
        words = words[1:] if words and words[0] == "--" else words
        if "c" not in letters or not words or words[0].startswith(("-", "+")) or self._shells >= MOST_SHELLS:
            raise NotFollowedError(f"what `{name}` runs here")
        child = _Shell(self._run, {key: value for key, value in self.variables.items() if key in self._exported})
        child._arguments, child._options = words[1:], frozenset(letters)
        child.sinks, child._shells = self.sinks, self._shells + 1
        return child.to_the_end(parse(known(words[:1], "a script")[0]))

    def _write(self, text: str) -> None:
        sink, run = self.sinks[STDOUT], self._run
        run.written += len(text) * (sink is not None)
        if run.written > LONGEST_OUTPUT:
            raise NotFollowedError(f"a script that writes more than {LONGEST_OUTPUT:,} characters")
        if isinstance(sink, list):
            sink.append(text)
        elif sink is not None:
            run.output.append((run.seconds, sink, text.replace(UNKNOWN, "")))


def _any_text(name: str) -> str:
    """Returns what stands for the value of a variable that changes from round to round."""
    return f"{UNKNOWN}?{name}?"


def _is_number(value: str) -> bool:
    return bool(INTEGER.fullmatch(value.removeprefix(UNKNOWN)))


def _is_one_field(word: Word) -> bool:
    return all(part.quoted or part.kind in ("text", "arithmetic") for part in word)
