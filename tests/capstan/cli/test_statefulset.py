"""`rollout` and `scale` of a StatefulSet, on a whole cluster."""

import pytest

from tests.capstan.cli.seat import Seat
from tests.scenarios.clusters import run_steady

pytestmark = pytest.mark.slow


async def rolled_out(seat, words="3 new pods have been updated"):
    lines = (await seat.good("rollout", "status", "sts/web", "--timeout", "60s")).splitlines()
    assert lines[-1] == f"partitioned roll out complete: {words}..."
    return lines


@pytest.mark.fast
def test_a_rollout_from_status_to_undo(monkeypatch, capsys):
    async def scenario(c):
        seat = Seat(c.client, monkeypatch, capsys)
        await c.event_log.follow("StatefulSet")
        await c.apply("statefulset-web")
        assert "Waiting for 1 pods to be ready..." in await rolled_out(seat)
        annotations = {"annotations": {"kubernetes.io/change-cause": "newer nginx"}}
        containers = [{"name": "nginx", "image": "nginx:1.28"}]
        patch = {"metadata": annotations, "spec": {"template": {"spec": {"containers": containers}}}}
        await c.patch("StatefulSet", "web", patch)
        lines = await rolled_out(seat)
        assert "Waiting for partitioned roll out to finish: 0 out of 3 new pods have been updated..." in lines
        history = await seat.good("rollout", "history", "sts/web")
        assert [line.split(maxsplit=1) for line in history.splitlines()] == [
            ["statefulset.apps/web"], ["REVISION", "CHANGE-CAUSE"], ["1", "<none>"], ["2", "newer nginx"]
        ]  # fmt: skip
        assert "nginx:1.27" in await seat.good("rollout", "history", "sts/web", "--revision", "1")
        assert "rolled back" in await seat.good("rollout", "undo", "sts/web")
        await rolled_out(seat)
        assert {pod["spec"]["containers"][0]["image"] for pod in c.pods({"app": "web"})} == {"nginx:1.27"}
        assert "skipped" in await seat.good("rollout", "undo", "sts/web", "--to-revision", "3")
        assert "unable to find revision 9" in (await seat.run("rollout", "undo", "sts/web", "--to-revision", "9")).error
        assert "restarted" in await seat.good("rollout", "restart", "sts/web")
        await rolled_out(seat)
        assert "not possible for statefulsets" in (await seat.run("rollout", "pause", "sts/web")).error
        assert "scaled" in await seat.good("scale", "sts/web", "--replicas", "1")
        await c.until(lambda: c.settled({"app": "web"}, 1), "one pod")
        await c.patch("StatefulSet", "web", {"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None}}})
        await c.until(lambda: c.get("StatefulSet", "web")["status"]["observedGeneration"] == 6, "seen")
        assert "only available for RollingUpdate" in (await seat.run("rollout", "status", "sts/web")).error

    run_steady(scenario)


@pytest.mark.parametrize("words", [("history", "ds/log-agent"), ("history", "ds/log-agent", "--revision", "1")])
def test_daemonsets_have_a_history_too(monkeypatch, capsys, words):
    async def scenario(c):
        await c.apply("daemonset-log-agent")
        await c.until(lambda: len(c.pods({"app": "log-agent"})) == 3, "one on each node")
        assert "1" in await Seat(c.client, monkeypatch, capsys).good("rollout", *words, "-n", "kube-system")

    run_steady(scenario)
