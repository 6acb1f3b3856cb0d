"""Runs the shipped experiments on real software, with images that are built from Debian's packages."""

import json

import pytest

from capstan.scenario import files
from capstan.scenario.images import required_images
from cluster.proc.sandbox import support
from tests import debian_images
from tests.proc.harness import Shell


def load_images(folder, scenario):
    """Loads the images of a shipped scenario or of a file in `folder`, or skips the test if they could not run."""
    if why := support.unavailable():
        pytest.skip(f"namespaces are forbidden: {why}")
    file = folder / scenario if (folder / scenario).is_file() else files.find(scenario)
    debian_images.load_as(folder, *required_images(files.load(file)))


def run_real(folder, scenario, *options, status=0):
    """Runs a shipped scenario or a file in `folder`, and returns what `capstan run -o json` prints, as data.

    The run must end with `status`. Its record is in `folder`/run."""
    __tracebackhide__ = True
    load_images(folder, scenario)
    done = Shell(folder).attempt("run", scenario, "--no-report", "--out", "run", "-o", "json", *options)
    assert done.status == status, f"exit status {done.status}\n{done.text}"
    return json.loads(done.out)
