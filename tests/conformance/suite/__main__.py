"""Runs Kubernetes' conformance tests, and compares the results with known.yaml (docs/reference/conformance.md)."""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from bench._harness.kubernetes import missing
from tests.conformance.suite import clusters, images, listing, programs
from tests.conformance.suite.running import Run
from tests.conformance.suite.verdicts import Verdict, known_failures, unexpected

SERIAL_TESTS_PER_CLUSTER = 10
"""Serial tests mostly wait, so further clusters shorten a run. But each costs memory, and CPU while it starts."""
SURPRISES = {
    Verdict.PASSED: "passes, so remove it from known.yaml",
    Verdict.FAILED: "is a new failure",
    Verdict.NONE: "has no verdict",
}


def parse():
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "capstan-conformance"
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("tests", nargs="*", help="numbers in tests.tsv, or parts of names (default: all)")
    parser.add_argument("--control", action="store_true", help="run those that need no kubelet on real Kubernetes")
    parser.add_argument("--old", action="store_true", help="run the tests of 1.20, also those that were written anew")
    parser.add_argument("--jobs", type=int, default=16, help="tests at a time (default: %(default)s)")
    parser.add_argument("--cache", type=Path, default=cache, help="folder for the build (default: %(default)s)")
    parser.add_argument("--exec", metavar="COMMAND", help="run a shell command with KUBECONFIG set, instead of tests")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    try:
        chosen = listing.choose(listing.entries(options.old), options.tests)
    except ValueError as error:
        parser.error(str(error))
    chosen = [each for each in chosen if not (options.control and each.kubelet)]
    if not chosen:
        parser.error("these tests need a kubelet, which the control does not have")
    return options, chosen


def prepare(options):
    if shutil.which("kubectl") is None:
        sys.exit("The tests need a current kubectl on PATH.")
    if not options.control:
        images.check_packages()
    elif absent := missing():
        sys.exit(absent)
    programs.build(options.cache.resolve())


def report(chosen, run, known):
    """Prints the results, and returns the exit status."""
    print()
    for reason in dict.fromkeys(known.values()):
        if failed := [str(n) for n in known if known[n] == reason and run.verdicts.get(n) == Verdict.FAILED]:
            print(f"Known to fail: {', '.join(failed)}. {reason}")
    surprises = unexpected(chosen, run.verdicts, known)
    for each in surprises:
        surprise = SURPRISES[run.verdicts.get(each.number, Verdict.NONE)]
        print(f"Test {each.number} {surprise}: {each.name}\n    {run.log(each)}")

    def share(tests):
        return f"{sum(run.verdicts.get(each.number) == Verdict.PASSED for each in tests)} of {len(tests)}"

    real, own = [each for each in chosen if not each.own], [each for each in chosen if each.own]
    print(f"{share(chosen)} tests passed: {share(real)} from Kubernetes 1.20, and {share(own)} written here.")
    return 1 if surprises else 0


def main():
    options, chosen = parse()
    if not options.isolated:
        prepare(options)
        clusters.restart_isolated(["-m", __package__, "--isolated", f"--cache={options.cache}", *sys.argv[1:]])
    if not clusters.is_isolated():
        sys.exit("The tests run only in a network namespace that has no interface but lo.")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    cache, directory = options.cache.resolve(), Path(tempfile.mkdtemp(prefix="conformance-"))
    print(f"The logs are in {directory}.", flush=True)
    run = Run(cache, directory)
    with ExitStack() as stack:
        if options.control:
            kubeconfigs = [stack.enter_context(clusters.control())]
        else:
            images.load_all(cache, directory)
            more = 0 if options.exec else sum(each.alone for each in chosen) // SERIAL_TESTS_PER_CLUSTER
            kubeconfigs = [stack.enter_context(clusters.capstan(directory, f"c{n}")) for n in range(1 + more)]
        if options.exec:
            return subprocess.call(options.exec, shell=True, env=os.environ | {"KUBECONFIG": str(kubeconfigs[0])})
        run.all(chosen, kubeconfigs[0], kubeconfigs[1:], options.jobs)
    return report(chosen, run, known_failures("control" if options.control else "capstan"))


if __name__ == "__main__":
    sys.exit(main())
