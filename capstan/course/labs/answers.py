"""Compares a prediction, as a student types it, with a figure of a run."""

import re

TOLERANCE = 0.1
"""A prediction of a figure that is no whole number may be off by this share."""
_NUMBER = re.compile(r"(?P<before>\D*?)(?P<number>-?(\d+(,\d{3})*(\.\d*)?|\d*[.,]\d+))\s*(?P<unit>[^\W\d]*)[^\d]*")
_SECONDS = {
    **dict.fromkeys(("ms", "msec", "msecs", "millis", "millisecond", "milliseconds"), 0.001),
    **dict.fromkeys(("s", "sec", "secs", "second", "seconds"), 1.0),
    **dict.fromkeys(("min", "mins", "minute", "minutes"), 60.0),
    **dict.fromkeys(("us", "\u03bcs", "microsecond", "microseconds"), 1e-6),
}
_LONGEST = 100


def _unit_of(question: str) -> float | None:
    """Returns the seconds of the unit that a question asks for, or None if it asks for no time."""
    found = re.search(r"how many (milli)?seconds|how long", question, re.IGNORECASE)
    return None if found is None else 0.001 if found[1] else 1.0


def _number(answer: object, question: str) -> float | None:
    """Returns the one number in an answer such as "1.15s", "1,15", "about 1150 ms" or "3 terms"."""
    text = str(answer).strip().casefold()
    if len(text) > _LONGEST:
        return None
    if type(answer) in (int, float):
        return float(text)
    if not (found := _NUMBER.fullmatch(text)):
        return None
    digits = found["number"]
    thousands = re.fullmatch(r"-?[1-9]\d{0,2}(,\d{3})+(\.\d*)?", digits) or "." in digits
    value = float(digits.replace(",", "" if thousands else ".", -1 if thousands else 1).replace(",", ""))
    given, asked = _SECONDS.get(found["unit"]), _unit_of(question)
    return value * given / asked if given and asked else value


def judge(answer: object, figure: float | str, question: str) -> tuple[bool, str]:
    """Returns whether an answer is right, and the reason in words."""
    if isinstance(figure, str):
        return str(answer).strip().casefold() == figure.casefold(), f"you said {answer}, the run says {figure}"
    shown = str(figure).removesuffix(".0") + {None: "", 0.001: " ms", 1.0: " s"}[_unit_of(question)]
    if (number := _number(answer, question)) is None:
        return False, f"you said {answer}, which is not one number; the run says {shown}"
    allowed = TOLERANCE * abs(figure) if isinstance(figure, float) else 0
    return abs(number - figure) <= allowed + 1e-9, f"you said {answer}, the run says {shown}"
