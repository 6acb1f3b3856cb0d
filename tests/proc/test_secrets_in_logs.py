"""What real containers and helm say about a Secret reaches no report, and the live page keeps its scenario private."""

import asyncio
import shutil
from pathlib import Path

import pytest

import capstan
from capstan.ui.runs import Runs
from tests.secret_search import files_with_values

pytestmark = [pytest.mark.proc, pytest.mark.usefixtures("forked_clusters")]

TEMPLATE = """
{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {word: "{{ .Values.greeting }}"}}
---
apiVersion: v1
kind: Pod
metadata: {name: loud}
spec:
  containers:
  - name: c
    image: busybox
    command: [sh, -c, 'echo "cannot log in with $word"; exit 1']
    terminationMessagePolicy: FallbackToLogsOnError
    readinessProbe: {exec: {command: ["false"]}}
    envFrom: [{secretRef: {name: login}}]
"""


@pytest.mark.skipif(not shutil.which("helm"), reason="helm is not on PATH")
def test_a_value_that_a_chart_puts_into_a_secret_and_a_container_prints_is_masked(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("chart/templates").mkdir(parents=True)
    Path("chart/Chart.yaml").write_text("{apiVersion: v2, name: loud, version: 1.0.0}")
    Path("chart/templates/all.yaml").write_text(TEMPLATE)
    scenario = """
        capstan: 1
        cluster:
          profile: fast
          masters: 1
          workers: 1
          charts: [{chart: ./chart, release: loud, wait: false, values: {greeting: canary-of-chart}}]
        steadyState: {conditions: [pods default/.metadata.name=loud are Ready], within: 5s}
        checks: [steady-state]
    """
    capstan.run(scenario, world="proc", out="out")
    assert "cannot log in with ***" in Path("out/report.html").read_text()
    assert files_with_values(Path("out")) == {"scenario.yaml"}


@pytest.mark.fast
def test_the_live_page_writes_a_scenario_with_a_secret_as_a_private_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    secret = "{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {word: canary-of-page}}"
    text = (
        f"{{capstan: 1, cluster: {{profile: fast, masters: 1, workers: 0, objects: [{secret}]}}, checks: [faults-hit]}}"
    )

    async def main():
        runs = Runs(lambda: None)
        job = await runs.start(text, "sim", 0)
        try:
            return files_with_values(job.folder)  # before the run has written the file anew
        finally:
            await runs.stop(lambda job: True)

    assert asyncio.run(main()) == {"scenario.yaml"}
