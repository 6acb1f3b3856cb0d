"""Renews the record of what each test uses, for the last commit. It runs the tests in a clone that has probes.

Only those files of tests run again that can be reached by what has changed since the record.
"""

import argparse
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.lanes import ROOT, all_files
from tests.quick.change import Change
from tests.quick.choice import Chooser
from tests.usage import checkout
from tests.usage.record import PATH, Record
from tests.usage.recording import Recording


def stale_files(root: Path, record: Record) -> list[str]:
    return sorted({row.file for row in Chooser(root, record).choose(Change()).stale_rows})


def renewed(record: Record, recording: Recording) -> Record:
    """Returns the record with new rows for the files that have run, and without what is gone."""
    runs = recording.runs()
    versions = checkout.versions_at(recording.clone, "HEAD")
    present = recording.layout.units.keys()
    kept = {row: units for row, units in record.usage().items() if row.file in versions and row.file not in runs}
    owners = recording.owners()
    for unit in present & record.owners.keys():
        owners[unit] = sorted({*owners.get(unit, ()), *(present & record.owners[unit])})
    commit, date = checkout.git(recording.clone, "log", "-1", "--format=%H %cs").split()
    new = Record(commit, date, versions, owners=owners)
    new.set_usage({row: present & units for row, units in kept.items()} | recording.usage(runs))
    return new


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.usage", description=__doc__)
    parser.add_argument("--all", action="store_true", help="run all tests, and keep nothing of the old record")
    parser.add_argument("files", nargs="*", metavar="FILE", help="run this file of tests too, as after a skip")
    options = parser.parse_args()
    if checkout.git(ROOT, "status", "--porcelain", "--", ".", f":!{PATH}") != "":
        sys.exit("The record is made for a commit; commit or stash your changes first.")
    if unknown := set(options.files) - set(all_files()):
        parser.error(f"{min(unknown)} is no file of tests; give its path from the top of the checkout")
    is_whole = options.all or not (ROOT / PATH).exists()
    record = Record() if is_whole else Record.read(ROOT / PATH)
    files = [] if is_whole else sorted({*options.files, *stale_files(ROOT, record)})
    if not is_whole and not files:
        print("The record is up to date.")
        return
    with TemporaryDirectory() as folder:
        recording = Recording(Path(folder).resolve())
        recording.clone_from(ROOT)
        recording.instrument()
        recording.compile_cores()
        if not recording.run(files):
            sys.exit("A lane has not run to its end, so the record stays as it was; mend what it has printed above.")
        renewed(record, recording).write(ROOT / PATH)
        partial = {f"{file}::{run.name}" for file, runs in recording.runs().items() for run in runs if run.is_partial}
    if partial:
        print("These tests failed or were skipped, so each counts as using all that its file's tests use:")
        print(*(f"    {test}" for test in sorted(partial)), sep="\n")
    print(f"{PATH} has {(ROOT / PATH).stat().st_size // 1000} kB. Commit it.")


if __name__ == "__main__":
    main()
