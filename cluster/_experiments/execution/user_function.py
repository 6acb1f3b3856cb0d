"""Makes a program of a user's Python function: `python user_function.py FILE FUNCTION`.

The function gets the JSON value on standard input. The dict that it returns, or each item that it yields, becomes a
line on standard output. This file imports nothing of Capstan, so that it starts quickly.
"""

from __future__ import annotations

import importlib.util
import json
import os
import random
import sys
import traceback
from collections.abc import Iterator


def _call(file: str, name: str) -> None:
    lines = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # a `print` in the function is no answer
    sys.stdout = sys.stderr
    given = json.load(sys.stdin)
    random.seed(given["seed"])
    sys.path.insert(0, os.path.dirname(os.path.abspath(file)))
    spec = importlib.util.spec_from_file_location("capstan_user_module", file)
    assert spec is not None
    assert spec.loader is not None
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    if not callable(function := getattr(module, name, None)):
        raise SystemExit(f"{file} has no function {name}")
    result = function(given)
    for item in result if isinstance(result, Iterator | list) else [result]:
        lines.write(json.dumps(item) + "\n")
        lines.flush()


def main(file: str, name: str) -> None:
    """Exits with one line that names the place in the user's file, if the function raises."""
    path = os.path.abspath(file)
    try:
        _call(file, name)
    except Exception as error:
        frames = [each for each in traceback.extract_tb(error.__traceback__) if os.path.abspath(each.filename) == path]
        place = f"{file}:{frames[-1].lineno}" if frames else file
        raise SystemExit(" ".join(f"{place}: {type(error).__name__}: {error}".split())) from None


if __name__ == "__main__":
    main(*sys.argv[1:])
