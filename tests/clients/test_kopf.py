"""An operator on kopf: handlers, statuses, a finalizer, events, timers; and the apiservers are killed under it."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from tests.clients.place import GROUP, LEAVES_SOCKETS, PLURAL, VERSION, Place, needed, pond
from tests.proc import harness

pytestmark = [pytest.mark.proc, pytest.mark.soak, LEAVES_SOCKETS]
HERE = (GROUP, VERSION, "default", PLURAL)
OPERATOR = Path(__file__).with_name("operator.py")
"""Not imported: kopf would cost seconds in each process that collects the tests."""


@contextmanager
def operating(place: Place) -> Iterator[Path]:
    """The operator runs; where it says what it does."""
    log = place.folder / "operator.log"
    words = [sys.executable, "-m", "kopf", "run", "--standalone", "--namespace", "default", str(OPERATOR)]
    with log.open("wb") as file:
        process = subprocess.Popen(words, env={**os.environ, "KUBECONFIG": place.config}, stdout=file, stderr=file)
        try:
            yield log
        finally:
            process.kill()  # in the midst of whatever it does, as operators end
            process.wait()


def until(what: str, holds: Callable[[], Any], log: Path) -> Any:
    """What `holds` says once it says something; the apiserver may be away meanwhile."""
    last = ""

    def tolerant() -> Any:
        nonlocal last
        try:
            return holds()
        except Exception as error:
            last = repr(error)[:300]

    return harness.until(tolerant, lambda: f"{what} {last}\n{log.read_text()[-3000:]}")


def test_an_operator_outlives_the_apiserver_that_it_talks_to(place: Place) -> None:
    needed("kopf")
    shell = harness.Shell(place.folder, place.name)
    kubernetes = needed("kubernetes")
    kubernetes.config.load_kube_config(place.config)
    core, custom = kubernetes.client.CoreV1Api(), kubernetes.client.CustomObjectsApi()

    def status() -> Any:
        return custom.get_namespaced_custom_object(*HERE, "op").get("status") or {}

    def there(name: str) -> bool:
        names = [each.metadata.name for each in core.list_namespaced_config_map("default").items]
        return name in names

    def said() -> Any:
        events = core.list_namespaced_event("default").items
        return [each for each in events if (each.reason, each.involved_object.name) == ("Filled", "op")]

    def changed(depth: int) -> Any:
        return custom.patch_namespaced_custom_object(*HERE, "op", {"spec": {"depth": depth}})

    def heard(depth: int) -> bool:
        return bool(status().get("depth") == depth)

    with operating(place) as log:
        custom.create_namespaced_custom_object(*HERE, pond("op"))
        until("the pond is made", lambda: status().get("depth") == 2, log)
        assert status()["create"] == {"water": "op-water"}
        found = custom.get_namespaced_custom_object(*HERE, "op")
        assert found["metadata"]["finalizers"] == ["clients.example.com/operator"]
        assert there("op-water")
        until("an event says so", said, log)
        ticks = until("the timer ticks", lambda: status().get("ticks"), log)
        for number in range(3):  # whichever it is that the operator is connected to
            shell.run("kill", f"apiserver-{number}")
            until("a change", partial(changed, 10 + number), log)
            until("it is heard of", partial(heard, 10 + number), log)
            shell.run("restart", f"apiserver-{number}")
        until("the timer goes on", lambda: status().get("ticks", 0) > ticks, log)
        custom.delete_namespaced_custom_object(*HERE, "op")
        until("the pond is drained", lambda: there("op-drained"), log)
        until("the pond is gone", lambda: not custom.list_namespaced_custom_object(*HERE)["items"], log)
        until("its water is gone with it", lambda: not there("op-water"), log)
    core.delete_namespaced_config_map("op-drained", "default")
