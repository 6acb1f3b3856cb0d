"""The files of the live page, some of which it shares with the report."""

from pathlib import Path

from cluster.base.files.listing import entries
from cluster.base.installation import ROOT

TYPES = {".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}
OWN, REPORT = Path(__file__).with_name("assets"), ROOT / "capstan/report/assets"
SHARED = (
    *("theme.css", "map.css", "map_model.js", "map_layout.js", "map_cards.js", "map.js"),
    *("states.css", "state_model.js", "state_drawing.js", "chain.css", "chain.js"),
)


def asset_files() -> dict[str, Path]:
    files = (*entries(OWN), *(REPORT / name for name in SHARED))
    return {file.name: file for file in files if file.suffix in TYPES}
