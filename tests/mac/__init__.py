"""An imitation of macOS on Linux, for any Python that has the folder `site` on its PYTHONPATH."""

import os
from collections.abc import Mapping
from pathlib import Path

SITE = Path(__file__).resolve().parent / "site"


def imitating(environment: Mapping[str, str] = os.environ) -> dict[str, str]:
    """Returns the variables with which a program and all its children run in the imitation."""
    return {**environment, "PYTHONPATH": os.pathsep.join(filter(None, (str(SITE), environment.get("PYTHONPATH"))))}
