"""The last step of a tour: `survive` on the shipped shop, in the simulator."""

import textwrap
from tempfile import TemporaryDirectory

from capstan.cli.tour_parts.report import TourReport
from capstan.scenario.parse_context import MANIFESTS

SHOP = MANIFESTS.parent / "shop/k8s"
_CHAIN = ("web", "api", "db")
_WIDTH = 110


def try_shop(tour: TourReport) -> None:
    # These are slow to import, and the help of every command loads this module.
    from capstan.survival.command.request import survive
    from capstan.survival.report.harm_text import MARK
    from capstan.survival.report.sentences.threats import threat_text

    tour.title("Last: what takes an application down")
    tour.write_line("   `survive` reads the manifests of a small shop, and lets a pod of each of its three tiers hang.")
    tour.write_line("   That is one of its faults, and it runs in the simulator.\n")
    # The answer's files and the cache of its runs would be clutter in the user's folder. One job needs the least CPU.
    with TemporaryDirectory(prefix="capstan-tour-") as folder:
        survival = survive(SHOP, world="sim", config="none", faults=["hang"], jobs=1, directory=folder)
    lines = [threat_text(survival, threat) for threat in survival.threats]
    if any(MARK in line for line in lines):
        lines.append(f"{MARK} The simulator runs no programs, so what a tier needs is read from the manifests.")
    for line in lines:
        tour.write_line(textwrap.fill(line, _WIDTH, initial_indent="   ", subsequent_indent="     "))
    chains = [threat.chain for threat in survival.threats]
    tour.data["survive"] = {"outcome": survival.outcome, "chains": chains}
    tour.expect(_CHAIN in chains, f"it finds that a hang of db takes the shop down ({' -> '.join(_CHAIN)})")
