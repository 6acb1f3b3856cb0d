"""Runs the tests in an instrumented clone, and reads what they have used."""

import io
import marshal
import os
import subprocess  # noqa: TID251  # for git, make and the compiler
import sys
import zlib
from pathlib import Path

from cluster._base import compiled
from cluster._base.compiled.build import SOURCES
from tests.lanes import LANES
from tests.usage import checkout
from tests.usage.instrument import PROBE, Layout, cores_with_probes, instrument
from tests.usage.record import Measured, Row, bits_of, rows_of


class Recording:
    """The folder has the clone, and beside it the probes' module, their table and the workers' logs."""

    def __init__(self, folder: Path) -> None:
        self.clone = folder / "clone"
        self.probes = folder / "probes"
        self.layout = Layout()

    def clone_from(self, root: Path) -> None:
        self.clone.parent.chmod(0o755)  # some tests run under other accounts
        subprocess.run(["git", "clone", "--quiet", root, self.clone], check=True)
        self._make(".venv/.installed", f"PYTHON={os.path.realpath(sys.executable)}", check=True)

    def instrument(self) -> None:
        self.layout = instrument(self.clone, list(checkout.versions_at(self.clone, "HEAD")), self.probes)

    def compile_cores(self) -> None:
        """The library's manifest has to name the true text, or the clone would refuse the library as out of date."""
        (libraries,) = self.clone.glob(".venv/lib/*/site-packages")
        (libraries / f"{PROBE}.pth").write_text(f"{self.probes}\nimport {PROBE}\n")
        with cores_with_probes(self.clone, SOURCES, self.layout, self.probes):
            self._make("cores", check=True)
        manifest = self.clone / compiled.LIBRARY / compiled.MANIFEST
        if manifest.exists():
            names = [line.partition(" ")[2] for line in manifest.read_text().splitlines()]
            manifest.write_text("".join(f"{compiled.checksum(self.clone / name)} {name}\n" for name in names))

    def run(self, files: list[str]) -> bool:
        """Runs the tests of these files, or all, and returns whether each has had its turn."""
        options = " ".join(["-p tests.usage.plugin --tier fast --tier slow", *files])
        self._make("lanes", f"MORE={options}")
        return all((self.probes / f"ended-{lane}").exists() for lane in LANES)

    def _make(self, *words: str, check: bool = False) -> None:
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("MAKE", "VENV"))}
        subprocess.run(["make", "--no-print-directory", *words], cwd=self.clone, env=environment, check=check)

    def runs(self) -> dict[str, list[Measured]]:
        """Returns the runs of each file of tests."""
        runs: dict[str, list[Measured]] = {}
        for log in sorted(self.probes.glob("tests-*")):
            stream = io.BytesIO(content := log.read_bytes())
            while stream.tell() < len(content):
                test, lane, is_partial, costs, packed = marshal.load(stream)
                file, _, name = test.partition("::")
                runs.setdefault(file, []).append(
                    Measured(name, lane, is_partial, costs, _bits(zlib.decompress(packed)))
                )
        return runs

    def usage(self, runs: dict[str, list[Measured]]) -> dict[Row, set[str]]:
        units = list(self.layout.units)
        rows = {row: marks for file, each in runs.items() for row, marks in rows_of(file, each).items()}
        return {row: {units[place] for place in bits_of(marks)} for row, marks in rows.items()}

    def owners(self) -> dict[str, list[str]]:
        units = list(self.layout.units)
        owners: dict[str, list[str]] = {}
        with (self.probes / "marks").open("rb") as table:
            for owner, line in self.layout.lines.items():
                table.seek(line * len(units))
                for place in bits_of(_bits(table.read(len(units)))):
                    if units[place] != owner:
                        owners.setdefault(units[place], []).append(owner)
        return owners


def _bits(line: bytes) -> int:
    """Turns a byte for each unit into a bit for each."""
    return int(line[::-1].translate(bytes.maketrans(b"\0\1", b"01")), 2)
