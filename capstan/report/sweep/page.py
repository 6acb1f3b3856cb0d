"""The page of a sweep, which is one file without scripts."""

from base64 import b64encode
from collections.abc import Mapping

from markupsafe import Markup

from capstan.report import templates
from capstan.report.sweep import text
from capstan.report.sweep.data import SweepData
from capstan.report.sweep.plot import render_svg
from cluster.base.printable import printable


def render_page(data: SweepData, pictures: Mapping[str, bytes]) -> str:
    """`pictures` has the SVG of each plot that was asked for, by its name."""
    header, lines = text.table(data)
    values = {
        "data": data,
        "css": Markup(templates.asset("theme.css") + templates.asset("page.css")),
        "plot": b64encode(render_svg(data, has_heading=False).encode()).decode(),
        "pictures": {name: b64encode(svg).decode() for name, svg in pictures.items()},
        "comparison": text.comparison(data),
        "headline": text.headline(data),
        "header": header,
        "lines": lines,
        "troubles": list(text.troubles(data)),
        "notes": list(text.notes(data)),
    }
    return printable(templates.render("sweep.html.j2", values))
