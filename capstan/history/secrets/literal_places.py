"""Takes the values that a manifest hands to its programs out of what is published, such as a report or a site.

No name tells whether the variable `DB_LOGIN` or the argument `-px` is a password. So every variable, argument, header
of a probe and entry of a ConfigMap counts. Only that stays by which a simulated container behaves: small numbers,
Capstan's own variables, and the words of a shell."""

import base64
import json
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

Replace = Callable[[str], str]
_CONTAINERS = ("containers", "initContainers", "ephemeralContainers")
_NAMES_CONFIG_MAP = re.compile(r"(configmaps?|cm)/", re.IGNORECASE)
_SETTING = re.compile(r"|\d{1,3}(\.\d{1,3})?|\d{1,5}(%|ms|[smh]|[kKMGT]i?)|true|false|\$\(\w+\)")
_WORD = re.compile(r"""[^\s;&|<>()'"`{}=\\]+(?P<assigns>(?==))?""")
_PUBLIC_WORD = re.compile(
    r"-?\w|--[a-z-]+|-(eq|ne|lt|le|gt|ge)|-[ceux]{2,4}|\W{1,2}|\$[?!#]|\$(\w|[A-Z_]+)|\d{1,5}(\.\d{1,3})?[smhd]?"
    r"|if|then|elif|else|fi|while|until|for|in|do|done|exit|exec|set|trap|wait|break|continue|(SIG)?(TERM|INT)"
    r"|(/usr)?(/bin/)?(sh|ash|dash|bash|sleep|true|false|echo|date|seq|test|tail)|infinity|/dev/null"
    r"|nginx|daemon|off|httpd|-D?FOREGROUND|FOREGROUND|redis-server|postgres|mysqld|mariadbd"
)
_VARIABLE = re.compile(r"[A-Z_]+")


def may_have_literals(text: str) -> bool:
    """Returns False for most texts that have none, without parsing them."""
    return re.search(r"containers|configmap|\bcm/", text, re.IGNORECASE) is not None


def without_literals(data: Any, replace: Replace, *, in_config_maps: bool = True) -> Any:
    """Returns a copy of plain data, in which `replace` has given each such value of its objects another."""

    def walk(value: Any) -> Any:
        if isinstance(value, list):
            return [walk(item) for item in value]
        if isinstance(value, str):
            return in_text(value)
        if not isinstance(value, Mapping):
            return value
        copy = {
            key: _in_container(inner, replace) if key in _CONTAINERS else walk(inner) for key, inner in value.items()
        }
        if in_config_maps and copy.get("kind") == "ConfigMap":
            return _in_config_map(copy, replace)
        if in_config_maps and "patch" in copy and _NAMES_CONFIG_MAP.match(str(copy.get("object"))):
            copy["patch"] = _in_config_map(copy["patch"], replace)
        return copy

    def in_text(text: str) -> str:
        """A text may be an object in JSON, as the annotation last-applied-configuration is."""
        if text.startswith("{") and may_have_literals(text):
            with suppress(ValueError, RecursionError):
                inner = json.loads(text)
                return text if (changed := walk(inner)) == inner else json.dumps(changed)
        return text

    return walk(data)


def _in_container(data: Any, replace: Replace, field: Any = "") -> Any:
    if isinstance(data, list):
        return [_in_container(item, replace, field) for item in data]
    if not isinstance(data, Mapping):
        return _in_words(data, replace) if field in ("command", "args") and isinstance(data, str) else data
    if field in ("env", "httpHeaders") and "value" in data:
        return {**data, "value": _in_value(str(data.get("name")), data["value"], replace)}
    if field == "httpGet" and "?" in str(data.get("path")):
        path, _, query = data["path"].partition("?")
        data = {**data, "path": f"{path}?{replace(query)}"}
    return {key: _in_container(value, replace, key) for key, value in data.items()}


def _in_config_map(config_map: Any, replace: Replace) -> Any:
    if not isinstance(config_map, Mapping):
        return config_map
    copy = dict(config_map)
    if isinstance(texts := copy.get("data"), Mapping):
        copy["data"] = {name: _in_value(str(name), value, replace) for name, value in texts.items()}
    if isinstance(files := copy.get("binaryData"), Mapping):
        copy["binaryData"] = {name: value and encoded(replace(str(value))) for name, value in files.items()}
    return copy


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def _in_value(name: str, value: Any, replace: Replace) -> Any:
    text = str(value)
    if value is None or isinstance(value, bool) or name.startswith("CAPSTAN_") or _SETTING.fullmatch(text):
        return value
    is_port = "PORT" in name.upper() and re.fullmatch(r"\d{1,5}", text)
    return value if is_port else replace(text)


def _in_words(text: str, replace: Replace) -> str:
    def in_word(word: re.Match[str]) -> str:
        is_variable = word["assigns"] is not None and _VARIABLE.fullmatch(word[0])
        return word[0] if is_variable or _PUBLIC_WORD.fullmatch(word[0]) else replace(word[0])

    return _WORD.sub(in_word, text)
