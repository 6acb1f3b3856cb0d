"""Recognises the passwords and tokens that stand outside of any Secret, by the names under which they stand."""

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple
from urllib.parse import unquote_plus

_NAME = re.compile(
    r"(password|passwd|passphrase|requirepass|masterauth|secret|token|credential)s?$"
    r"|(^|[^a-z])(pass|pwd?|auth|authorization|cookie|jwt|sig|signature)$"
    r"|(api|access|secret|private|license|encryption|signing|master|app)[-_.]?key$",
    re.IGNORECASE,
)
"""Matches a name whose ending leaves no doubt."""
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
# The next four patterns are for the result of `_words`.
_SECRET_WORD = re.compile(
    r"(password|passwd|passphrase|requirepass|secret|token|credential|\bcred|\bpass|\bpwd"
    r"|(api|access|secret|private|license|encryption|signing|master|app) ?key)s?\b"
)
_SETTING = re.compile(
    r"\b(name|namespace|ref|path|file|filename|dir|mount|mode|type|kind|class|version|enabled|policy|length|size|count"
    r"|limit|ttl|timeout|interval|second|ms|expiry|expiration|lifetime|audience|issuer|algorithm|method|format|header"
    r"|prefix|provider|backend|store|service|host|port|addr|address|username|image|repository|registry|tag"
    r"|workload|cluster)s?$|\b(token|reset) (url|uri|endpoint)$|password key$"
)
"""Matches a name that says where a secret is or how it is used, such as `secretName` or `TOKEN_TTL`."""
_OF_REFERENCES = re.compile(r"existing|pull secret|secret keys$|\b(ref|selector|label|annotation|item)s?$")
_LOOKUP_KEY = re.compile(
    r"\b(topology|toleration|taint|affinity|label|annotation|selector|config ?map|secret|public|cache|routing"
    r"|partition|sort|user|username)s?\b"
)
"""Matches the words before a `key` that unlocks nothing."""
_QUANTITY_OR_FILE = re.compile(r"[\d.]{1,5}(ms|[smhd]|[KMG]i?)?|(/[a-z0-9._-]+){2,}")
_NAMES_AN_OBJECT = re.compile(r"existing|(pull|tls)[-_]?secret", re.IGNORECASE)
_REFERENCE = re.compile(r"\$\{|\$\(|\{\{|(^| )\$[A-Z_][A-Z0-9_]*$")
_SWITCHES = ("", "true", "false", "yes", "no", "on", "off", "none", "null", "0", "1", "enabled", "disabled")
_VALUE = re.compile(r"""(?P<value>"[^"\n]*"|'[^'\n]*'|[^\s"'&,;\]]+)""")
# These end before the value, so that the pair in `path: /x?token=abc` is found within the value of another.
_BEFORE_VALUE = (
    re.compile(r"""(?<![\w.-])(?P<name>[\w.-]+)["']?(?:=| {1,40}= +|: +|(?<="):)(?!Bearer |Basic )"""),
    re.compile(r"(?<!\S)--(?P<name>[\w-]+) +(?!-)"),
    re.compile(r"^(?P<name>requirepass|masterauth) +", re.MULTILINE),  # as in redis.conf
)
_LONGEST_REREAD = 256
"""A value that is no credential is searched for pairs only up to this length, which keeps the time linear."""
_WITHOUT_NAME = (
    re.compile(r"(?<=://)[^\s:/@]*:(?P<value>[^\s/]+)(?=@)"),
    re.compile(r"(?:(?<=http://)|(?<=https://))(?P<value>[^\s:/@]+)(?=@)"),  # a key in the place of the user
    re.compile(r"(?<![\w.:/-])[\w.-]+:(?!//)(?P<value>[^\s@]{1,256})(?=@(?:tcp|unix)\()"),  # Go's driver for MySQL
    re.compile(r"""(?<!\S)(?:-u|--user) +["']?[^\s:]+:(?P<value>[^\s"']+)"""),
    re.compile(rf"(?:Bearer|(?<=: )Basic) +{_VALUE.pattern}"),
    re.compile(r"(?<![\w-])(?P<value>eyJ[\w-]{8,}\.[\w-]{8,}(?:\.[\w-]*)?)"),  # a JSON Web Token
)


class Credential(NamedTuple):
    """A `value`, and the `phrase` around it. A text can be searched for that phrase even if the value is short."""

    value: str
    phrase: str
    span: tuple[int, int]
    """Where the value begins and ends in the text."""


def is_credential(name: str, value: object) -> bool:
    """Returns whether a field, a variable or a parameter of this name holds a password or a token itself.

    The name may begin with the keys above it, as in helm's --set: `tokens.github` or `tolerations[0].key`."""
    if not isinstance(value, str | int) or not _is_named_as_credential(name) or not is_literal(str(value)):
        return False
    # If the name leaves a doubt, the value counts too.
    return bool(_NAME.search(_own_name(name))) or not _QUANTITY_OR_FILE.fullmatch(str(value))


@lru_cache(maxsize=4096)  # files and messages repeat the same names
def _is_named_as_credential(name: str) -> bool:
    own = _own_name(name)
    if _NAMES_AN_OBJECT.search(own):
        return False
    return bool(_NAME.search(own)) or _suggests_credential(name)


def _own_name(name: str) -> str:
    """Returns the last key. The items of a list have the name of that list."""
    return name.rpartition(".")[2].removesuffix("[]")


def _suggests_credential(name: str) -> bool:
    """Returns whether a name or a key above it has a word for a secret, and does not merely refer to one."""
    *parents, own = map(_words, name.split("."))
    parent = parents[-1] if parents else ""
    if _SETTING.search(own) or _OF_REFERENCES.search(parent):
        return False
    if own == "key":
        # In a list, it is the key of a toleration, of a selector's term or of a pair.
        return bool(parent) and not name.endswith("].key") and not _LOOKUP_KEY.search(parent)
    if _SECRET_WORD.search(own):
        return True
    if own.endswith(" key"):
        return not _LOOKUP_KEY.search(own)
    return any(map(_is_group_of_secrets, parents))


def _is_group_of_secrets(words: str) -> bool:
    """The last word decides, since `apiTokens` holds tokens and `tokenService` holds the settings of a program."""
    return any(match.end() == len(words) for match in _SECRET_WORD.finditer(words))


def _words(name: str) -> str:
    """Returns `db password` for `dbPassword2` and for `DB_PASSWORD`."""
    return " ".join(_WORD.findall(name)).lower()


def is_credential_argument(option: object, value: object) -> bool:
    """Returns whether two neighbours in a list of arguments are an option and the password or token that it takes."""
    if not isinstance(option, str) or not re.fullmatch(r"--?[\w.-]+", option):
        return False
    return is_credential(option, value) and not str(value).startswith("-")


def is_literal(value: str) -> bool:
    """Returns False for a switch, and for a reference to a variable."""
    return value.lower() not in _SWITCHES and not _REFERENCE.search(value)


def credentials_in(text: str) -> Iterator[Credential]:
    """Yields the credentials in an address, a command line, or lines of settings."""
    for pattern in _BEFORE_VALUE:
        yield from _named_credentials(text, pattern)
    yield from unnamed_credentials_in(text)


def unnamed_credentials_in(text: str) -> Iterator[Credential]:
    """Yields those that their form alone gives away."""
    for pattern in _WITHOUT_NAME:
        for match in pattern.finditer(text):
            if is_literal(match["value"]):
                yield Credential(match["value"], match[0], match.span("value"))


def _named_credentials(text: str, before_value: re.Pattern[str]) -> Iterator[Credential]:
    done = 0
    for named in before_value.finditer(text):
        if named.start() < done or not _is_named_as_credential(named["name"]):
            continue
        if (written := _VALUE.match(text, named.end())) is None:
            continue
        value = written[0].strip("\"'")
        if is_credential(named["name"], value):
            start = text.index(value, written.start())
            yield Credential(value, text[named.start() : written.end()], (start, start + len(value)))
            done = written.end()
        elif len(value) > _LONGEST_REREAD:
            done = written.end()


def query_values(address: str) -> Iterator[str]:
    """Yields each value in the query of an address, as it is written and as a server reads it."""
    for parameter in address.partition("?")[2].split("&"):
        value = parameter.split("=", 1)[-1]
        yield value
        yield unquote_plus(value)
