"""The table as one HTML page, in the style of reports."""

from collections.abc import Sequence

from markupsafe import Markup

from capstan.failure_modes import trial
from capstan.failure_modes.functions import FUNCTIONS
from capstan.failure_modes.losses import LOSSES, WORKERS, ZONES
from capstan.failure_modes.table import Row, Settings
from capstan.report import templates
from cluster.base.program import program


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
