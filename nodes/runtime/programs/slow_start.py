"""Runs a built-in program after the start time of its image. argv: SECONDS MODULE:FUNCTION ARGV..."""

import pkgutil
import time


def main(argv: list[str]) -> int:
    time.sleep(float(argv[0]))
    return int(pkgutil.resolve_name(argv[1])(argv[2:]))
