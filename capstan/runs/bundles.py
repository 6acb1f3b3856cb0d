"""Says where the bundles of a run are, and how to try their states again."""

from pathlib import Path

from capstan.history.crash_states import BUNDLES
from cluster.base.program import command_line


def bundle_lines(run_folder: Path) -> list[str]:
    pages = sorted((run_folder / BUNDLES).glob("*/index.html"))
    return [f"bundle: {page}; its state again: {command_line('run', page.with_name('replay.yaml'))}" for page in pages]
