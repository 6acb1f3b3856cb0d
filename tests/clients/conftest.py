"""One real cluster for all clients: three masters, so that one may be lost, and one worker."""

import json
from collections.abc import Iterator

import pytest

from tests.clients.place import Place, definition
from tests.proc.harness import running, until


def is_established(shell):
    (found,) = shell.data("get", "customresourcedefinitions")["items"]
    conditions = found.get("status", {}).get("conditions") or ()
    return ("Established", "True") in [(each["type"], each["status"]) for each in conditions]


@pytest.fixture(scope="package")
def place(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Place]:
    with running(tmp_path_factory.mktemp("clients"), "--masters", "3", name="clients") as shell:
        shell.run("apply", "-f", "-", stdin=json.dumps(definition()))
        until(lambda: is_established(shell), "the definition is Established")
        yield Place(shell.folder, shell.name)
