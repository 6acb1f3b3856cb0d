"""Workloads with an own client on real processes: where it runs, how it fails, and that nothing of it is left."""

import asyncio
import json
import re
import signal
from contextlib import suppress
from pathlib import Path

import pytest

from capstan.checkers.application import application_of
from capstan.execution.recording import run_directory
from cluster.proc.network import seccomp
from cluster.supervisor.containers import command as forked
from cluster.supervisor.containers.protocol import ClientRequest
from cluster.supervisor.control_protocol import encode_frame
from tests.proc.harness import Shell, running, until

pytestmark = [pytest.mark.proc, pytest.mark.skipif(bool(seccomp.unavailable()), reason="seccomp is forbidden")]

PAGE = (Path(__file__).parents[2] / "docs/reference/your-client.md").read_text()
APPLICATIONS = Path(__file__).parent / "applications"
SERVER = (APPLICATIONS / "key_values.py").read_text()
RELAY = """
echo "client $CAPSTAN_CLIENT connects to $HOST" >&2
while read -r request; do
  [ -e /dev/fd/7 ] || exec 7<>/dev/tcp/$HOST/7000
  if [ -e /dev/fd/7 ]; then echo "$request" >&7; read -r answer <&7 || exit 3; echo "$answer"
  else echo "${request%\\}}, \\"type\\": \\"fail\\", \\"error\\": \\"no connection\\"}"; fi
done
"""
OPEN = """read -r request; echo '{"id": 0, "type": "ok"}'; """
FOR_EVER = "exec sleep 100000"


def pod(name, node, image, *command, **more):
    container = {"name": "main", "image": image, "command": command, **more}
    spec = {"nodeName": node, "containers": [container], "terminationGracePeriodSeconds": 0}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}}, "spec": spec}


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    service = {"selector": {"app": "db"}, "ports": [{"port": 7000}]}
    probe = {"tcpSocket": {"port": 7000}, "periodSeconds": 1, "timeoutSeconds": 60}
    items = [
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db"}, "spec": service},
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {"name": "typo"},
            "spec": {**service, "selector": {"app": "bd"}},
        },
        pod("db", "worker-0", "python:3", "python3", "-c", SERVER, readinessProbe=probe),
        pod("client", "worker-0", "bash:5", "sleep", "100000", env=[{"name": "HOST", "value": "db"}]),
    ]
    with running(tmp_path_factory.mktemp("own"), "--dns") as shell:
        shell.run(
            "apply", "-f", shell.file("app.json", json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
        )
        yield shell


def bash(script, **client):
    return {"command": ["bash", "-c", script], "within": "100s", **client}


def workload(client, name="w", type="register", **more):
    return {"type": type, "name": name, "clients": 1, "rate": 50, "timeout": "100s", "client": client, **more}


def start(shell, out, workloads, timeline, checks=("linearizable", "lost-writes"), duration="1ms"):
    steady = {"conditions": ["endpoints db = 1", "pod client is Ready"], "within": "120s", "after": "120s"}
    scenario = {
        "capstan": 1,
        "workloads": workloads,
        "steadyState": steady,
        "timeline": timeline,
        "checks": checks,
    }
    file = shell.file("s.yaml", json.dumps({**scenario, "duration": duration, "settle": "0s"}))
    return shell.start("run", file, "--cluster", "dev", "--no-report", "--details", "--out", out)


def awaited(*conditions):
    return [{"await": each, "within": "100s"} for each in conditions]


def processes_with(word):
    found = []
    for file in Path("/proc").glob("[0-9]*/environ"):
        with suppress(OSError):
            found += [file.parent.name] if word.encode() in file.read_bytes() else []
    return found


def save_examples(shell):
    for name, text in re.findall(r"`(\w+\.(?:py|yaml))`[^`]*\n```\w+\n(.*?)```", PAGE, re.DOTALL):
        shell.file(name, text)


def test_a_restart_loses_writes_and_is_judged_the_same_again(tmp_path):
    shell = Shell(tmp_path)
    printed = shell.run(
        "run", APPLICATIONS.with_name("own_client_example") / "redis-restart.yaml", "--out", "run", status=1
    )
    summary = re.search(r"lost-writes: [1-9]\d* of \d+ acknowledged writes were lost.*", printed)[0]
    assert "not real: a small built-in program, and not the real database, ran for the image redis:7" in printed
    assert "The fault `restart pod/default/db-" in printed
    assert summary in shell.run("check", "run", status=1)
    shell.run("check", "run", "--to-format", "edn", "--out", "history.edn")
    assert "is not linearizable" in shell.run("check", "history.edn", status=1)


def test_clients_on_a_machine_outside_and_in_a_pod_are_cut_off_and_go_on(shell):
    relay, short = bash(RELAY, env={"HOST": "db"}), {"timeout": "1s"}
    workloads = [
        workload(relay, "master", at="master-0", clients=2, **short),
        workload(relay, "outside", "append", **short),
        workload(bash(RELAY, pod="pods:app=client"), "inside", "append", **short),
        {"type": "register", "name": "store", "clients": 1, "timeout": "100s"},
    ]
    names = ("master", "outside", "inside")
    timeline = [
        *awaited(*(f"operations of {name} ok >= 40" for name in names)),
        {"isolate": "pod:db"},
        *awaited(*(f"operations of {name} failing >= 2" for name in names)),
        "heal",
        *awaited(*(f"operations of {name} answering >= 3" for name in names)),
    ]
    checks = ["linearizable", "list-append", "lost-writes", "monotonic-reads", "phantom-writes"]
    start(shell, "cut", workloads, timeline, checks).end()
    run, verdict = run_directory.load(shell.folder / "cut")
    ways = {(each.source, each.workload, each.pod) for each in run.contacts if "kube-dns" not in each.service}
    assert ways >= {("", "master", "default/db"), ("", "outside", "default/db"), ("default/client", "", "default/db")}
    assert (verdict.about, verdict.outcome) == ("application", "holds")
    assert "side-without-clients" in {detail.key for detail in verdict.details}
    assert {"default/client", "default/db"} <= application_of(run, ["inside"]).pods
    assert "default/client" not in application_of(run, ["master", "outside"]).pods
    assert {"master-0", "outside", "pod/default/client"} <= {link.src for link in run.strikes[0].links if link.hit}
    assert {o.workload for o in run.operations if o.mode == "final" and o.outcome == "ok"} == set(names)
    assert {o.site for o in run.operations if o.workload == "inside"} == {"worker-0"}
    assert all(key.startswith("store-") for key in run.finals["keys"])
    assert "client 1 connects to db" in (shell.folder / "cut/log/clients/master-client-1.log").read_text()


@pytest.mark.parametrize(
    ("client", "said"),
    [
        ({"command": ["s.yaml"]}, ["No such file or directory: s.yaml", "needs ./ before its name"]),
        (bash("echo one >&2; echo wrong password >&2; exit 5"), ["exited with status 5: wrong password", "| one"]),
        (
            bash(RELAY, env={"HOST": "dv"}, within="1s"),
            ["selector are: default/db", "typo selects app=bd, which no pod"],
        ),
        (bash(f"read -r request; {FOR_EVER}", within="0.5s"), ["within 0.5 s"]),
        (bash(f"echo hello; {FOR_EVER}"), ["line 1 of its output, `hello`, is not a JSON object"]),
        (bash("yes | tr -d '\\n'"), ["line 1 of its output, `yyy", "longer than the limit of 1048576 bytes"]),
        (bash(RELAY, pod="pod:client", container="other"), ["has no container other; it has main"]),
    ],
    ids=["missing", "exits", "host", "hangs", "garbage", "endless", "container"],
)
def test_a_client_that_cannot_work_could_not_start(client, said, shell, request):
    printed = start(shell, request.node.callspec.id, [workload(client)], [{"isolate": "pod:db", "for": "1ms"}]).end(2)
    for words in ("COULD NOT START", "s.yaml:1: w-client-0: ", *said):
        assert words in printed
    assert "strike" not in printed


def test_a_wrong_answer_ends_the_run(shell):
    client = bash(OPEN + """read -r request; echo '{"id": 0, "type": "ok"}'; """ + FOR_EVER)
    printed = start(shell, "wrong", [workload(client)], [{"wait": "1h"}]).end(2)
    assert 'w-client-0: line 2 of its output, `{"id": 0, "type": "ok"}`, lacks "id": 1' in printed


@pytest.mark.parametrize("place", [{}, {"pod": "pod:client"}], ids=["machine", "pod"])
def test_a_client_that_exits_or_hangs_is_not_green_and_leaves_no_process(place, shell, request):
    mark = f"{shell.folder}/{request.node.callspec.id}"
    script = f"sleep 100000 & setsid sleep 100000 & {OPEN} read -r request; [ $CAPSTAN_CLIENT = 1 ] || exit 7; wait"
    client = bash(script, env={"TEST_MARK": mark}, **place)
    only_reads = {"clients": 2, "rate": 5, "timeout": "0.3s", "options": {"reads": 1, "writes": 0, "swaps": 0}}
    printed = start(shell, mark, [workload(client, **only_reads)], awaited("operations unknown >= 4")).end(2)
    assert "the client of the workload w answered no read with ok" in printed
    until(lambda: not processes_with(mark))


def test_a_client_that_answers_without_any_pod_is_not_green(shell):
    alone = bash("""while read -r request; do echo "${request%\\}}, \\"type\\": \\"ok\\", \\"value\\": 0}"; done""")
    timeline = [*awaited("operations ok >= 5"), {"pause": "pod:db", "for": "0.2s", "blocking": True}]
    workloads = [workload(alone, options={"reads": "100%", "writes": "0%", "swaps": "0%"})]
    start(shell, "alone", workloads, timeline, [{"availability": {"atLeast": "99%"}}], "0.2s").end(2)
    assert run_directory.load(shell.folder / "alone")[1].missing == "client"


def test_a_run_that_is_killed_leaves_no_process(shell):
    mark = f"{shell.folder}/killed"
    client = bash(f"setsid sleep 100000 & {FOR_EVER}", env={"TEST_MARK": mark})
    with start(shell, "killed", [workload(client)], [{"wait": "1h"}]) as command:
        until(lambda: len(processes_with(mark)) == 2)
        command.send_signal(signal.SIGKILL)
    until(lambda: not processes_with(mark))


SEATS = """
import json, socket, sys
with socket.create_connection(("db", 7000)) as server, server.makefile("rw") as db:
    for asked in map(json.loads, sys.stdin):
        cas = {"f": "cas", "value": [None, asked.get("value")]}
        print(json.dumps(asked | {"book": cas, "holder": {"f": "read"}}.get(asked["f"], {})), file=db, flush=True)
        print(db.readline(), end="", flush=True)
"""


def test_the_generator_and_the_check_of_the_manual(shell):
    save_examples(shell)
    shell.file("booking.py", SEATS)
    programs = {"generator": "seats.py:bookings", "final": "seats.py:holders"}
    seats = workload({"command": ["booking.py"], "within": "100s"}, type="custom", clients=2, **programs)
    start(shell, "seats", [seats], awaited("operations ok >= 20"), [{"own": {"run": "judge.py:bookings_kept"}}]).end()
    run, verdict = run_directory.load(shell.folder / "seats")
    assert (verdict.subject, sum(o.mode == "final" for o in run.operations)) == ("application db", 100)
    (shell.folder / "judge.py").unlink()
    assert "bookings were kept" in shell.run("check", "seats", "--details")


def test_a_client_is_off_while_its_machine_is(shell):
    workloads = [workload(bash(RELAY, env={"HOST": "db"}), at="worker-0", timeout="2s")]
    timeline = [*awaited("operations ok >= 5"), {"poweroff": "worker-0", "for": "0.5s", "blocking": True}]
    start(shell, "off", workloads, [*timeline, *awaited("operations answering >= 1")], ["faults-hit"], "0.5s").end()
    run, _ = run_directory.load(shell.folder / "off")
    off = run.strikes[0]
    stopped = [o for o in run.operations if off.since < o.start < off.since + 0.4]
    assert all(o.error == "the client's machine was switched off" for o in stopped)
    assert any(o.start > off.until and o.outcome == "ok" and o.mode != "final" for o in run.operations)
    assert run.finals["clients"]["w"]["restarts"] >= 1


def test_a_client_is_cancelled_even_at_the_moment_at_which_its_process_has_started(tmp_path, monkeypatch):
    """A run whose client had missed that would never end."""
    receive = forked.Command._receive

    async def answer(reader, writer):
        await reader.read(1)
        writer.write(encode_frame({"pid": 0}))
        writer.close()

    async def start_and_cancel():
        async with await asyncio.start_unix_server(answer, "socket"):
            starting = asyncio.create_task(forked.Command.start("socket", ClientRequest(["true"], {})))
            monkeypatch.setattr(forked.Command, "_receive", lambda *both: (receive(*both), starting.cancel()))
            await asyncio.wait([starting])
            return starting.cancelled()

    monkeypatch.chdir(tmp_path)
    assert asyncio.run(start_and_cancel())
