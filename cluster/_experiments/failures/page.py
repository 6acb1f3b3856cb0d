"""The table as one HTML page, in the style of reports."""

from collections.abc import Sequence

from markupsafe import Markup

from cluster._base.program import program
from cluster._experiments.failures import trial
from cluster._experiments.failures.functions import FUNCTIONS
from cluster._experiments.failures.losses import LOSSES, WORKERS, ZONES
from cluster._experiments.failures.table import Row, Settings
from cluster._experiments.report import templates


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
