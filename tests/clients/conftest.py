"""One real cluster for all clients: three masters, so that one may be lost, and one worker."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from tests.clients.place import Place, definition
from tests.proc.harness import running


@pytest.fixture(scope="package")
def place(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Place]:
    with running(tmp_path_factory.mktemp("clients"), "--masters", "3", name="clients") as shell:
        shell.run("apply", "-f", "-", stdin=json.dumps(definition()))
        yield Place(shell.folder, shell.name)
