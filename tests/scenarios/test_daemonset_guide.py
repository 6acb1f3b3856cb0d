"""The guide to DaemonSets shows what its commands print, and its table says what the simulated cluster does."""

import re
from pathlib import Path

import pytest

from capstan.cli.main import main

pytestmark = pytest.mark.slow

GUIDE = (Path(__file__).resolve().parents[2] / "docs/guides/daemonsets.md").read_text()
ROLLOUT, MEND = re.findall(r"^```yaml\n(.*?)^```", GUIDE, re.MULTILINE | re.DOTALL)
JOINING, FLAPPING, STUCK = re.findall(r"^```console\n(.*?)^```", GUIDE, re.MULTILINE | re.DOTALL)

BOTH_WORKLOADS = """
capstan: 1
cluster: {profile: fast, masters: 1, workers: 3, dns: false,
  objects: [daemonset-log-agent.yaml, deployment-spread.yaml]}
steadyState: [daemonset kube-system/log-agent ready >= 3, deployment web is rolled out]
checks: [daemonset-coverage]
duration: 1s
timeline:
"""
AGENTS = "pods kube-system/app=log-agent"
TIMELINES = {
    "join": f"""
- join: 1
- {{await: {AGENTS} on worker-3 ready = 1, within: 1s}}
- {{await: pods app=web on worker-3 > 0, expect: never, within: 2s}}
""",
    "cut-off": f"""
- {{isolate: worker-1, name: loss}}
- await: daemonset kube-system/log-agent ready = 2
- {{await: pods app=web terminating > 0, expect: never, within: 14s}}
- {{await: pods app=web on worker-1 terminating = 2, within: 2s}}
- {{await: deployment web ready = 6, within: 1s}}
- {{await: {AGENTS} terminating > 0, expect: never, within: 1s}}
- heal: loss
- await: daemonset kube-system/log-agent ready = 3
""",
    "rollout": """
- poweroff: worker-1
- await: node worker-1 is NotReady
- setImage: {object: deployment/web, image: "nginx:1.28"}
- {await: deployment web is rolled out, within: 5s}
""",
    "drain": f"""
- drain: worker-1
- {{await: pods app=web on worker-1 = 0, within: 1s}}
- {{await: deployment web ready = 6, within: 1s}}
- {{await: {AGENTS} ready != 3, expect: never, within: 2s}}
""",
    "taints": f"""
- patch: {{object: node/worker-1, patch: {{spec: {{taints: [{{key: repair, effect: NoSchedule}}]}}}}}}
- {{await: pods on worker-1 ready != 3, expect: never, within: 2s}}
- patch: {{object: node/worker-1, patch: {{spec: {{taints: [{{key: repair, effect: NoExecute}}]}}}}}}
- {{await: pods on worker-1 = 0, within: 1s}}
- {{await: deployment web ready = 6, within: 1s}}
- {{await: {AGENTS} count != 2, expect: never, within: 2s}}
- patch: {{object: node/worker-1, patch: {{spec: {{taints: []}}}}}}
""",
    "controller-manager": f"""
- {{kill: controller-manager-0, name: loss}}
- join: 1
- delete: one of pods:app=web
- await: pods app=web count = 5
- {{await: pods count != 8, expect: never, within: 2s}}
- heal: loss
- await: {AGENTS} ready = 4
- await: pods app=web ready = 6
""",
}
"""The rows of the guide's table as timelines. The DaemonSet's rollout is the guide's own scenario."""


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def status_of(scenario: str) -> int:
    Path("scenario.yaml").write_text(scenario)
    return main(["run", "scenario.yaml", "--world", "sim", "--no-report"])


@pytest.mark.parametrize(
    ("transcript", "status"), [(JOINING, 0), (FLAPPING, 0), (STUCK, 1)], ids=["joining", "flapping", "stuck"]
)
def test_a_command_prints_what_the_guide_shows(
    transcript: str, status: int, capsys: pytest.CaptureFixture[str]
) -> None:
    """In the guide, `...` stands for any text. The report would only cost time."""
    command, _, shown = transcript.partition("\n")
    Path("rollout.yaml").write_text(ROLLOUT)
    assert main([*command.split()[2:], "--no-report"]) == status
    printed = capsys.readouterr().out
    assert re.fullmatch(".*".join(map(re.escape, shown.rstrip().split("..."))), printed, re.DOTALL), printed


def test_with_two_unavailable_pods_the_healthy_nodes_are_updated_within_a_second() -> None:
    mended = ROLLOUT.replace("timeline:\n", f"timeline:\n{MEND}")
    assert status_of(mended.replace("within: 20s", "within: 1s")) == 0


@pytest.mark.parametrize("row", TIMELINES)
def test_the_workloads_react_as_the_table_says(row: str) -> None:
    assert status_of(BOTH_WORKLOADS + TIMELINES[row]) == 0
