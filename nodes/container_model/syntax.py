"""Parses the part of the shell's language on which dash, bash and BusyBox agree, and that the simulator follows."""

import re
from dataclasses import dataclass
from typing import Literal

LONGEST, DEEPEST = 20_000, 25
"""The most characters of a script, and the most levels of nesting in it."""
NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")


class NotFollowedError(Exception):
    """The simulator cannot tell what a script does. The text is a noun phrase that names what it does not know."""


@dataclass(frozen=True, slots=True)
class Part:
    """A piece of a word. `text` is the literal text or the variable's name. `inner` is the default of `${NAME:-...}`,
    the expression of `$((...))` or the script of `$(...)`."""

    kind: Literal["text", "variable", "arithmetic", "output"]
    quoted: bool
    text: str = ""
    inner: Word | Script | None = None


Word = tuple[Part, ...]


@dataclass(frozen=True, slots=True)
class Redirection:
    """A redirection of a command. `descriptor` is sent to the file `target`, or with `copies` to where the descriptor
    of that number goes."""

    descriptor: int
    copies: bool
    target: Word


@dataclass(frozen=True, slots=True)
class Simple:
    assignments: tuple[tuple[str, Word], ...]
    words: tuple[Word, ...]
    redirections: tuple[Redirection, ...] = ()


@dataclass(frozen=True, slots=True)
class If:
    condition: Script
    then: Script
    otherwise: Script


@dataclass(frozen=True, slots=True)
class While:
    condition: Script
    body: Script
    until: bool


@dataclass(frozen=True, slots=True)
class For:
    name: str
    words: tuple[Word, ...]
    body: Script


@dataclass(frozen=True, slots=True)
class Group:
    body: Script
    subshell: bool


Command = Simple | If | While | For | Group


@dataclass(frozen=True, slots=True)
class Link:
    """One command of a script. `after` is the operator before it: "&&", "||", or "" for `;` and a new line."""

    after: str
    negated: bool
    command: Command


@dataclass(frozen=True, slots=True)
class Script:
    links: tuple[Link, ...] = ()


_BLANKS = re.compile(r"(?:[ \t]|\\\n)*(?:#[^\n]*)?")
_KEYWORD = re.compile(r"(?:if|then|elif|else|fi|while|until|for|in|do|done|case|function|[{}!])(?=[ \t\n;&|()<>]|\Z)")
_CLOSERS = ("then", "elif", "else", "fi", "do", "done", "}")
_REDIRECTION = re.compile(r"([12]?)(>&|>>|>)")
_PLAIN = re.compile(r"[^ \t\n;&|()<>'\"\\$`]+")
_IN_QUOTES = re.compile(r'[^"\\$`]+')
_PARAMETER = re.compile(rf"{NAME.pattern}|[0-9?$#]")
_BRACED = re.compile(rf"\{{({NAME.pattern}|[0-9?])(?::-([\w./:-]*))?\}}")
_ASSIGNMENT = re.compile(rf"({NAME.pattern})=")


def parse(text: str) -> Script:
    """Raises NotFollowedError for a syntax error, and for syntax that the simulator does not follow."""
    if len(text) > LONGEST:
        raise NotFollowedError(f"a script of more than {LONGEST:,} characters")
    parser = _Parser(text)
    script = parser.script(may_be_empty=True)
    if parser.at < len(text):
        raise parser.stuck()
    return script


class _Parser:
    def __init__(self, text: str) -> None:
        self._text = text
        self.at = 0
        self._depth = 0

    def stuck(self) -> NotFollowedError:
        # Only the first word is quoted, because a later one may be a password.
        rest = self._text[self.at :].split()
        return NotFollowedError(f"the shell's syntax at {rest[0][:12]!r}" if rest else "a script that ends too early")

    def _match(self, pattern: re.Pattern[str]) -> re.Match[str] | None:
        if found := pattern.match(self._text, self.at):
            self.at = found.end()
        return found

    def _take(self, text: str) -> bool:
        found = self._text.startswith(text, self.at)
        self.at += len(text) * found
        return found

    def _skip(self, *, lines: bool = False) -> None:
        self._match(_BLANKS)
        while lines and self._take("\n"):
            self._match(_BLANKS)

    def _keyword(self) -> str:
        found = _KEYWORD.match(self._text, self.at)
        return found[0] if found else ""

    def _expect(self, word: str) -> None:
        if (word != ")" and self._keyword() != word) or not self._take(word):
            raise self.stuck()

    def _enter(self) -> None:
        self._depth += 1
        if self._depth > DEEPEST:
            raise NotFollowedError(f"a script that is nested more than {DEEPEST} levels deep")

    def script(self, *, may_be_empty: bool = False) -> Script:
        self._enter()
        links: list[Link] = []
        after = ""
        while True:
            self._skip(lines=True)
            if not after and (self._text[self.at : self.at + 1] in ("", ")") or self._keyword() in _CLOSERS):
                break
            negated = self._keyword() == "!" and self._take("!")
            self._skip()
            links.append(Link(after, negated, self._command()))
            self._skip()
            after = next((operator for operator in ("&&", "||") if self._take(operator)), "")
            if not (after or self._take(";") or self._take("\n")):
                break
        if not (links or may_be_empty):
            raise self.stuck()
        self._depth -= 1
        return Script(tuple(links))

    def _until(self, closer: str) -> Script:
        script = self.script()
        self._expect(closer)
        return script

    def _command(self) -> Command:
        keyword = self._keyword()
        if keyword not in ("", "if", "while", "until", "for", "{") or self._text.startswith("((", self.at):
            raise self.stuck()
        self.at += len(keyword)
        if keyword == "if":
            return self._if()
        if keyword in ("while", "until"):
            return While(self._until("do"), self._until("done"), keyword == "until")
        if keyword == "for":
            return self._for()
        if keyword == "{":
            return Group(self._until("}"), subshell=False)
        return Group(self._until(")"), subshell=True) if self._take("(") else self._simple()

    def _if(self) -> If:
        self._enter()
        condition, then, otherwise = self._until("then"), self.script(), Script()
        if self._keyword() == "elif" and self._take("elif"):
            otherwise = Script((Link("", False, self._if()),))
        elif self._keyword() == "else" and self._take("else"):
            otherwise = self._until("fi")
        else:
            self._expect("fi")
        self._depth -= 1
        return If(condition, then, otherwise)

    def _for(self) -> For:
        self._skip()
        name = self._match(NAME)
        self._skip(lines=True)
        if name is None:
            raise self.stuck()
        self._expect("in")
        words = tuple(iter(self._word, ()))
        if not (self._take(";") or self._take("\n")):
            raise self.stuck()
        self._skip(lines=True)
        self._expect("do")
        return For(name[0], words, self._until("done"))

    def _simple(self) -> Simple:
        assignments: list[tuple[str, Word]] = []
        words: list[Word] = []
        redirections: list[Redirection] = []
        while True:
            self._skip()
            if found := self._match(_REDIRECTION):
                if not (target := self._word()) or self._text.startswith(">", self.at):
                    raise self.stuck()
                redirections.append(Redirection(int(found[1] or 1), found[2] == ">&", target))
            elif not words and (found := self._match(_ASSIGNMENT)):
                assignments.append((found[1], self._parts()))
            elif word := self._parts():
                if self._text.startswith(">", self.at) and len(word) == 1 and word[0].text.isdigit():
                    raise self.stuck()  # such as 3>file
                words.append(word)
            elif assignments or words or redirections:
                return Simple(tuple(assignments), tuple(words), tuple(redirections))
            else:
                raise self.stuck()

    def _word(self) -> Word:
        self._skip()
        return self._parts()

    def _parts(self) -> Word:
        parts: list[Part] = []
        while True:
            if found := self._match(_PLAIN):
                parts.append(Part("text", False, found[0]))
            elif self._take("'"):
                end = self._text.find("'", self.at)
                if end < 0:
                    raise NotFollowedError("a quote that is not closed")
                parts.append(Part("text", True, self._text[self.at : end]))
                self.at = end + 1
            elif self._take('"'):
                parts += self._double_quoted()
            elif self._take("\\\n"):
                continue
            elif self._text.startswith("\\", self.at) and self.at + 1 < len(self._text):
                parts.append(Part("text", True, self._text[self.at + 1]))
                self.at += 2
            elif self._text.startswith("$", self.at):
                parts.append(self._dollar(quoted=False))
            else:
                return tuple(parts)

    def _double_quoted(self) -> list[Part]:
        parts = [Part("text", True)]
        while not self._take('"'):
            if found := self._match(_IN_QUOTES):
                parts.append(Part("text", True, found[0]))
            elif self._take("\\"):
                escaped = next((each for each in '$`"\\\n' if self._take(each)), "\\")
                parts.append(Part("text", True, escaped.strip("\n")))
            elif self._text.startswith("$", self.at):
                parts.append(self._dollar(quoted=True))
            else:
                raise self.stuck()
        return parts

    def _dollar(self, *, quoted: bool) -> Part:
        if self._take("$(("):
            return Part("arithmetic", quoted, inner=self._expression())
        if self._take("$("):
            return Part("output", quoted, inner=self._until(")"))
        self.at += 1
        if found := self._match(_BRACED):
            return Part("variable", quoted, found[1], None if found[2] is None else (Part("text", True, found[2]),))
        if found := self._match(_PARAMETER):
            return Part("variable", quoted, found[0])
        if self._text[self.at : self.at + 1] in ("", " ", '"' if quoted else " "):
            return Part("text", True, "$")
        self.at -= 1
        raise self.stuck()

    def _expression(self) -> Word:
        self._enter()
        parts: list[Part] = []
        unclosed = 0
        while unclosed or not self._take("))"):
            character = self._text[self.at : self.at + 1]
            unclosed += (character == "(") - (character == ")")
            if not character or unclosed < 0:
                raise self.stuck()
            if character == "$":
                parts.append(self._dollar(quoted=True))
            else:
                parts.append(Part("text", True, character))
                self.at += 1
        self._depth -= 1
        return tuple(parts)
