"""Finds the templates that give an object, if they are the repository's own."""

import re
from pathlib import Path

from capstan.survival.patches.drafts import Files, Unfit, is_fetched, real_path
from capstan.survival.sources.charts import description
from cluster.api.meta import dict_or_empty, list_or_empty

_INCLUDED = re.compile(r'\b(?:include|template) +"([^"]+)"')
_DEFINED = re.compile(r'\bdefine +"([^"]+)"')


def files_for(template: Path, chart: Path, files: Files) -> list[Path]:
    """Returns the template, and the files with the named templates that it leads to. Raises Unfit."""
    if not chart.is_dir() or is_fetched(chart):
        raise Unfit("the chart is a packed or fetched copy")
    if not template.is_file() or not real_path(template).is_relative_to(real_path(chart)):
        raise Unfit("the template belongs to a dependency")
    while (parts := template.relative_to(chart).parts)[0] == "charts":
        if _is_downloaded(parts[1], chart):
            raise Unfit("the template belongs to a dependency")
        chart = chart / "charts" / parts[1]
    helpers = [file for file in sorted(chart.glob("templates/**/_*")) if file.is_file() and not file.is_symlink()]
    homes = {name: file for file in helpers for name in _DEFINED.findall(files.text(file))}
    found = [template]
    for file in found:
        included = {homes[name] for name in _INCLUDED.findall(files.text(file)) if name in homes}
        found += sorted(included.difference(found))
    return found


def _is_downloaded(name: str, parent: Path) -> bool:
    listed = (description(parent, file).get("dependencies") for file in ("Chart.yaml", "requirements.yaml"))
    dependencies = [dict_or_empty(each) for own in listed for each in list_or_empty(own)]
    repositories = {each.get("repository") or "" for each in dependencies if each.get("name") == name}
    return bool(repositories - {"", f"file://charts/{name}", f"file://./charts/{name}"})
