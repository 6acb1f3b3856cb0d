"""The tutorial's shop of three tiers, which is shipped in scenarios/shop."""

import subprocess
import sys
from pathlib import Path

from bench.boot import LAUNCH

SHOP = LAUNCH.parent / "scenarios/shop"
TIERS = ("web", "api", "db")
MANIFESTS = tuple(SHOP / "k8s" / f"{tier}.yaml" for tier in TIERS)


def build_images(folder: Path) -> None:
    """Builds the image of each tier, for runs that start in `folder`."""
    for tier in TIERS:
        words = ["image", "build", "-t", f"shop-{tier}:1", str(SHOP / tier)]
        subprocess.run([sys.executable, LAUNCH, *words], cwd=folder, check=True, capture_output=True)
