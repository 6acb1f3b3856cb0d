"""All that the page's prompt offers, in a Python that lacks what Pyodide lacks. The soak repeats it in a browser."""

import json
import shlex
import subprocess  # noqa: TID251  (this Python has imported the libraries already)
import sys
from pathlib import Path

import pytest

from tests.capstan.browser import commands

pytestmark = pytest.mark.slow
WITHOUT_LIBRARIES = """
import json, pathlib, sys
from capstan.browser.pyodide.bundles import AbsentModules
assert "cryptography" not in sys.modules
sys.meta_path.insert(0, AbsentModules())
from tests.capstan.browser import commands, tab
with tab.opened(pathlib.Path(sys.argv[1])) as page:
    getattr(commands, sys.argv[2])(page.typed, *json.load(sys.stdin))
"""


def check(folder, function, *arguments):
    words, root = (sys.executable, "-c", WITHOUT_LIBRARIES, folder, function), Path(__file__).parents[3]
    done = subprocess.run(words, cwd=root, input=json.dumps(arguments), capture_output=True, text=True)
    assert done.returncode == 0, done.stderr[-3000:]


def test_every_command_that_the_page_lists_has_a_line():
    tried = [tuple(shlex.split(line)) for line in (*commands.WORKING, *commands.REFUSED)]
    assert [words for words in commands.listed_commands() if words not in [line[: len(words)] for line in tried]] == []


@pytest.mark.fast
def test_each_command_works_or_is_refused_and_changes_nothing(tmp_path):
    check(tmp_path, "check_commands")


@pytest.mark.soak(is_whole=[True])
@pytest.mark.parametrize("is_whole", [False, True])
def test_each_action_works_or_is_refused_and_changes_nothing(tmp_path, is_whole):
    lines = commands.strikes(is_whole=is_whole)
    check(tmp_path, "check_strikes", lines if is_whole else lines[::4])
