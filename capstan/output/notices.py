"""The one way to the terminal outside of the command line: what the user should know although the work goes on."""

import sys
from pathlib import Path


def notice(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


def warn_of_secrets(folder: Path) -> None:
    private = f"the scenarios and raw records in {folder} may hold the values of Secrets, passwords or tokens"
    notice(f"warning: {private}, so only you can read them; publish only the reports, which mask the values")


def warn_of_private_file(file: Path) -> str:
    warning = f"warning: {file} holds the values of Secrets, passwords or tokens, so only you can read it"
    notice(warning)
    return warning
