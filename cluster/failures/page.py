"""The table as one HTML page, in the style of reports."""

from __future__ import annotations

from collections.abc import Sequence

from markupsafe import Markup

from cluster.failures import trial
from cluster.failures.functions import FUNCTIONS
from cluster.failures.losses import LOSSES, WORKERS, ZONES
from cluster.failures.table import Row, Settings
from cluster.program import program
from cluster.report import templates


def render_page(settings: Settings, rows: Sequence[Row]) -> str:
    values = {
        "css": templates.style(),
        "script": Markup(templates.asset("failures.js")),
        "settings": settings,
        "rows": rows,
        "losses": LOSSES,
        "functions": FUNCTIONS,
        "workers": WORKERS,
        "zones": len(ZONES),
        "trial": trial,
        "program": program(),
    }
    return templates.render("failures.html.j2", values)
