"""Runs for images without a program: prints a message and waits until it is stopped."""

import signal
import sys
from typing import NoReturn


def main(argv: list[str]) -> int:
    signal.signal(signal.SIGTERM, _quit)
    image = argv[0] if argv else "?"
    print(f"There is no program for image {image!r} here; this placeholder does nothing until it is stopped.")
    print(f"To run the real image: `capstan image pull {image}`, or `capstan image load FILE`.")
    sys.stdout.flush()
    while True:
        signal.pause()


def _quit(number: int, frame: object) -> NoReturn:
    raise SystemExit(0)
