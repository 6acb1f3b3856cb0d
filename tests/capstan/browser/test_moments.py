"""A link is text from anyone: it is bounded, and holds only what a user could have done."""

import base64
import json
import zlib

import pytest

from capstan.browser.moments import CLICK, COMMAND, FILE, Input, Moment, link_of, read_link
from cluster.base.errors import UsageError


def packed(text):
    return base64.urlsafe_b64encode(zlib.compress(text.encode())).decode()


def link(**fields):
    return packed(json.dumps({"format": 1, "time": 5, **fields}))


def test_a_link_gives_the_moment_back_with_its_exact_times_and_every_version_of_code():
    inputs = (
        Input(0.1 + 0.2, COMMAND, text="get pods", is_stopped=True),
        Input(1 / 3, CLICK, "strike", body={"entry": {"isolate": "worker-0"}}),
        Input(1 / 3, FILE, "node.py", "second"),
    )
    moment = Moment(("--seed", "3"), {"node.py": "first", "web.yaml": "ü"}, inputs, 2 / 3, "digest", "release")
    assert read_link(link_of(moment)) == moment
    assert moment.code() == [("node.py", "first"), ("node.py, version 2", "second")]


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (link()[:-9], "is damaged"),
        ("ü", "is damaged"),
        (packed("[" * 200_000), "is damaged"),
        ("A" * 60_001, "more than 60,000 letters"),
        (packed(" " * 10_000_000), "more than 300,000 bytes"),
        (packed("[]"), "format"),
        (link(format=2), "format"),
        (link(time=1e9), "beyond 3600 s"),
        (link(time=float("nan")), "time|beyond"),
        (link(inputs=[{"time": 6, "kind": "interrupt"}]), "out of order"),
        (link(inputs=[{"time": 1, "kind": "interrupt"}] * 501), "more than 500 inputs"),
        (link(inputs=[{"time": 1, "kind": "click", "name": "run"}]), "does not know"),
        (link(inputs=[{"time": 1, "kind": "file", "name": "../site.py"}]), "no name for a file"),
        (link(files={"node.pyc": ""}), "no name for a file"),
        (link(files={f"f{n}.yaml": "" for n in range(11)}), "more than 10 files"),
        (link(up="--seed 1"), "up"),
    ],
    ids=lambda value: value[:24],
)
def test_a_bad_link_is_refused(text, says):
    with pytest.raises(UsageError, match=says):
        read_link(text)
