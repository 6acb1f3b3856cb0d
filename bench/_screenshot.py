"""`python -m bench._screenshot FILE`: photographs the live page of a new cluster whose leader is cut off."""

import subprocess
from pathlib import Path

import click

from bench import ui
from bench.browser import find_chromium
from capstan.scenario.parse_context import MANIFESTS

SIZE = 1280, 740
STALE_READS = 20
"""The picture waits for so many stale reads on the old leader, so that both sides have something to show."""


@click.command()
@click.argument("file", type=click.Path(dir_okay=False, path_type=Path))
def main(file: Path) -> None:
    """Write the picture of the live page to FILE, as PNG."""
    if not find_chromium():
        raise click.ClickException("no Chromium here: apt-get install chromium")
    with ui.cluster():
        apply = ui.command("apply", "-f", str(MANIFESTS / "deployment-nginx.yaml"))
        subprocess.run(apply, check=True, capture_output=True)
        with ui.serving() as page:
            browser = page.browser
            browser.send("Emulation.setScrollbarsHidden", hidden=True)
            page.open()
            browser.size(*SIZE)
            browser.until('page.model.live["object/Deployment/default/nginx"].status === "2/2 ready"')
            browser.until('!$("#cut-leader:enabled").click()')
            browser.until('$("#headline").textContent.includes("leads the majority")')
            browser.until(f'$("#sides .tone-fail .count-unknown").textContent >= {STALE_READS}')
            browser.ask("page.update({notice: null})")
            browser.settle()
            browser.photograph(file)


if __name__ == "__main__":
    main(prog_name="python -m bench._screenshot")
