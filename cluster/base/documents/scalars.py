"""What a word without quotes means to kubectl. It is neither YAML 1.1 nor 1.2: `y` is true, `0644` is 420 and `1e3` is
1000, but `22:30`, `=` and dates are text.
"""

import math
import re
import struct
from decimal import Decimal

Scalar = str | int | float | bool | None


def _spellings(value: Scalar, *words: str) -> dict[str, Scalar]:
    return {spelling: value for word in words for spelling in (word, word.title(), word.upper())}


_WORDS = {
    **_spellings(True, "y", "yes", "true", "on"),
    **_spellings(False, "n", "no", "false", "off"),
    **_spellings(None, "", "~", "null"),
    **_spellings(math.inf, ".inf", "+.inf"),
    **_spellings(-math.inf, "-.inf"),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), math.nan),
}
_INTEGER = re.compile(r"[-+]?(?:0x[0-9a-f]+|0o[0-7]+|0b[01]+|(0[0-7]*)|[1-9][0-9]{0,19})", re.IGNORECASE)
_FLOAT = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
_STRAY_UNDERSCORE = re.compile(r"(?<![0-9])_|_(?![0-9])")
_INT64 = range(-(1 << 63), 1 << 63)


def resolve(word: str) -> Scalar:
    if word in _WORDS:
        return _WORDS[word]
    if word[0] not in "0123456789+-." or (word[0] == "." and _STRAY_UNDERSCORE.search(word)):
        return word
    digits = word.replace("_", "")
    if whole := _INTEGER.fullmatch(digits):
        number = int(digits, 8 if whole[1] else 0)
        if _INT64.start <= number < 1 << 64:
            return number
    if _FLOAT.fullmatch(digits) and math.isfinite(float(digits)):
        return float(digits)
    return word


def as_json_number(number: int | float) -> int | float:
    """After its way through Go's JSON, where 3.0 is written as 3 and an integer has 64 bits."""
    if isinstance(number, float) and not number.is_integer():
        return number
    whole = number if isinstance(number, int) else int(Decimal(repr(number)))
    return whole if whole in _INT64 else float(number)


def as_key(value: str | int | float | bool) -> str:
    """Keys of JSON are text: `on` becomes "true", and `1.10` the shortest text of that float of 32 bits."""
    if isinstance(value, bool):
        return str(value).lower()
    if not isinstance(value, float):
        return str(value)
    if not abs(value) < 3.4e38:
        return ".nan" if math.isnan(value) else ".inf" if value > 0 else "-.inf"
    bits = struct.pack("f", value)
    texts = (f"{struct.unpack('f', bits)[0]:.{digits}e}" for digits in range(9))
    text = next(text for text in texts if struct.pack("f", float(text)) == bits)
    return format(Decimal(text), "f") if -4 <= int(text.partition("e")[2]) < 6 else text
