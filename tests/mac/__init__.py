"""An imitation of macOS on Linux, for any Python that has the folder `site` on its PYTHONPATH."""

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

SITE = Path(__file__).resolve().parent / "site"


def imitating(environment: Mapping[str, str] = os.environ, traits: Sequence[str] | None = None) -> dict[str, str]:
    """Returns the variables with which a program and all its children run in the imitation, by default with all of the
    traits of `site/mac_traits.py`."""
    if traits is not None:
        environment = {**environment, "CAPSTAN_MAC_TRAITS": ",".join(traits)}
    return {**environment, "PYTHONPATH": os.pathsep.join(filter(None, (str(SITE), environment.get("PYTHONPATH"))))}
