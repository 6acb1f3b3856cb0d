"""A workload calls hosts of the user's that are real processes, in a cluster that outlasts the runs."""

import pytest

from tests.proc.harness import running

pytestmark = pytest.mark.proc

SERVER = """\
import itertools

async def run(host):
    ids, seen = itertools.count(), set()
    while True:
        message = await host.receive()
        request = (message.sender, message.body["id"])
        assert request not in seen
        seen.add(request)
        message.reply({"type": "ok", "value": next(ids) if message.kind == "generate" else "many"})
"""
SCENARIO = """\
capstan: 1
cluster: {{only: hosts, add: {{server: server.py}}}}
workload: {{type: {type}, name: mine, rate: 50, client: {{hosts: server}}}}
duration: 100ms
settle: 0s
timeline: [{{await: operations ok >= 30}}]
checks: [{type}]
"""


def test_requests_never_repeat_and_a_wrong_answer_names_its_line(tmp_path):
    (tmp_path / "server.py").write_text(SERVER)
    for type in ("unique-ids", "counter"):
        (tmp_path / f"{type}.yaml").write_text(SCENARIO.format(type=type))
    with running(tmp_path, "--only", "hosts", "--add", "server=server.py") as shell:
        for _ in range(2):
            assert "HOLDS" in shell.run("run", "unique-ids.yaml", "--cluster", "dev", "--no-report")
        said = shell.run("run", "counter.yaml", "--cluster", "dev", "--no-report", status=1)
        assert "server.py:10: the answer to 'read'" in said
