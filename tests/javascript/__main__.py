"""Runs Biome and TypeScript on every script below `capstan` that biome.json does not leave out."""

import argparse
import json
import re
import shutil
import subprocess  # noqa: TID251  # for the two tools
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).parent
LIVE_PAGE = Path("capstan/ui/assets/index.html")
OWN_SCOPE = ("compare.js", "failures.js", "worker.js")
"""These older classic scripts do not share their globals with the other scripts of their folders."""
LIBRARY_TYPES = {
    "preact.min.js": 'export * from "preact";',
    "htm.min.js": "export default {} as { bind(h: Function): (text: TemplateStringsArray, ...values: any[]) => any };",
    "uPlot.iife.min.js": "declare const uPlot: any;",
}


def all_scripts() -> list[Path]:
    return sorted(path for pattern in ("*.js", "*.mjs") for path in Path("capstan").rglob(pattern))


def is_library(script: Path) -> bool:
    return script.name.endswith(".min.js")


def unchecked_scripts() -> set[Path]:
    patterns = json.loads(Path("biome.json").read_text())["files"]["includes"]
    return {script for script in all_scripts() if is_library(script) or f"!{script}" in patterns}


def scope_of(folder: Path) -> list[Path]:
    """The scripts whose globals a script of this folder can use."""
    borrowed = []
    if folder == LIVE_PAGE.parent:
        borrowed = re.findall(r'<script defer src="assets/([^"]+)"', LIVE_PAGE.read_text())
    shared = [script for script in all_scripts() if script.name not in OWN_SCOPE]
    return [script for script in shared if script.parent == folder or script.name in borrowed]


def copy_for_typescript(script: Path, copy: Path, is_checked: bool) -> Path:
    """Returns the file that stands for the script in `copy`. A packed library is replaced by its types, if known."""
    target, text = copy / script, script.read_text()
    if script.name in LIBRARY_TYPES:
        target, text = target.with_suffix(".d.ts"), LIBRARY_TYPES[script.name]
    elif not is_checked:
        text = f"// @ts-nocheck\n{text}"
    target.parent.mkdir(parents=True, exist_ok=True)
    target.write_text(text)
    return target


def types_hold(tools: Path, scripts: list[Path]) -> bool:
    """Checks a copy below `tools`, because TypeScript looks for Preact's types in the folders above a script."""
    with tempfile.TemporaryDirectory(dir=tools) as place:
        copy = Path(place)
        copies = {script: copy_for_typescript(script, copy, script in scripts) for script in all_scripts()}
        shutil.copy(HERE / "tsconfig.json", copy / "options.json")
        statuses = []
        for folder in sorted({script.parent for script in scripts}):
            files = [str(copies[script]) for script in scope_of(folder)]
            (copy / "tsconfig.json").write_text(json.dumps({"extends": "./options.json", "files": files}))
            statuses.append(subprocess.call([tools / "node_modules/.bin/tsc"], cwd=copy))
    return not any(statuses)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--format", action="store_true", help="format the scripts first")
    parser.add_argument("tools", type=Path, help="the folder in which npm has installed the tools")
    parser.add_argument("files", type=Path, nargs="*", help="check only these, named from the top of the checkout")
    options = parser.parse_args()
    checked = sorted(set(all_scripts()) - unchecked_scripts())
    for file in options.files:
        if file not in checked:
            parser.error(f"{file} is not a checked script; choose from {', '.join(map(str, checked))}")
    scripts, tools = options.files or checked, options.tools.resolve()
    biome = tools / "node_modules/.bin/biome"
    if options.format:
        subprocess.call([biome, "format", "--write", *scripts])
    is_tidy = subprocess.call([biome, "check", "--error-on-warnings", *scripts]) == 0
    is_typed = types_hold(tools, scripts)
    return 0 if is_tidy and is_typed else 1


if __name__ == "__main__":
    sys.exit(main())
