"""The hunts of the shelf find each system's published weakness, and nothing under its safe setting."""

import pytest

from tests.proc import harness
from tests.proc.real_software import load_images, run_real

pytestmark = [pytest.mark.proc, pytest.mark.soak, pytest.mark.usefixtures("own_network")]
WEAKNESSES = {
    "redis/weak": "lost-writes",
    "redis/sentinel": "lost-writes",
    "postgres/weak": "lost-writes",
    "etcd/weak": "linearizable",
    "zookeeper/weak": "linearizable",
    "mongodb/weak": "set",
    "nats/weak": "set",
    "rabbitmq/weak": "queue",
}
ONE_POD = ("redis/weak", "postgres/weak")
"""The first run of their hunts records the volume, so the check fails in one of its crash states."""


@pytest.mark.parametrize(("name", "check"), WEAKNESSES.items())
def test_a_weak_setting_shows_its_published_weakness(tmp_path, name, check):
    load_images(tmp_path, f"real/{name}")
    options = ("--first", "--shrink-for", "0", "--for", "6m", "--seed", "8")
    if name in ONE_POD:
        options += ("--jobs", "1")  # of runs side by side, the one that ends first would decide
    finding = harness.Shell(tmp_path).data("hunt", f"real/{name}", *options, status=1)["findings"][0]
    if name in ONE_POD:
        assert (finding["kind"], finding["reason"].split("`")[1]) == ("crash-states", check)
    else:
        assert finding["kind"] == check


@pytest.mark.parametrize("plan", [4, 8])
@pytest.mark.parametrize("system", [name.removesuffix("/weak") for name in WEAKNESSES if name.endswith("/weak")])
def test_a_safe_setting_holds(tmp_path, system, plan):
    verdict = run_real(tmp_path, f"real/{system}/safe", "--seed", plan, "--pod-network", "private")
    assert verdict["outcome"] == "holds"
