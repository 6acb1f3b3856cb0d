"""What the simulator concludes from a manifest, what it calls a guess, and what `scenario check` says of that."""

import asyncio
from pathlib import Path

import pytest

from capstan.checkers.registry import CHECKS
from capstan.scenario.guesses import guess_notes
from capstan.scenario.reader import read
from cluster.bus.rpc import Rpc
from cluster.world.interface import eventually
from nodes.container_model.manifest import manifest_of
from nodes.container_model.model import guesses, model_of
from tests.nodes.container_model.applications import VOLUME, mounted, probed, sh, variables
from tests.nodes.kubelet.test_component import TIMING, play

SCENARIOS = Path(__file__).resolve().parents[3] / "scenarios"
PASSWORD = variables(POSTGRES_PASSWORD="x")


def described(container, of_job=False, **spec):
    container = {"name": "c", **container}
    return manifest_of({**spec, "containers": [container, *spec.get("containers", ())]}, container, of_job)


@pytest.mark.parametrize(
    ("container", "port"),
    [
        ({"image": "nginx:1.27", "command": ["nginx", "-g", "daemon off;"]}, 80),
        ({"image": "traefik/whoami", "args": ["--port=8080"]}, 8080),
        ({"image": "whoami", "env": variables(WHOAMI_PORT_NUMBER="81")}, 81),
        (mounted({"image": "redis", "args": ["redis-server", "--appendonly", "yes"]}, "/data"), 6379),
        ({"image": "postgres", "env": [*PASSWORD, *variables(PGPORT="5433", POSTGRES_SERVICE_HOST="a")]}, 5433),
        ({"image": "mariadb", "env": variables(MARIADB_ROOT_PASSWORD="root")}, 3306),
        ({"image": "mysql", "envFrom": [{"secretRef": {"name": "s"}}]}, 3306),
    ],
)
def test_a_built_in_server_listens_on_its_port(container, port):
    manifest = described(container)
    assert (model_of(manifest).server.port, guesses(manifest)) == (port, "")


@pytest.mark.parametrize(
    ("container", "spec", "words"),
    [
        ({"image": "bitnami/nginx"}, {}, "this image"),
        ({"image": "shop", "command": ["sleep", "9"]}, {}, "assumes that its command does what it usually does"),
        ({"image": "nginx", "args": ["-c", "my.conf"]}, {}, "these arguments of nginx"),
        (mounted({"image": "nginx"}, "/etc/nginx/conf.d"), {}, "the files in /etc/nginx/conf.d"),
        (mounted({"image": "postgres"}, "/var/lib/postgresql/data"), {}, "whether a database is on the volume"),
        ({"image": "postgres", "env": [*PASSWORD, *variables(POSTGRES_INITDB_ARGS="-k")]}, {}, "POSTGRES_INITDB_ARGS"),
        ({"image": "nginx"}, {"containers": [{"name": "b", "image": "httpd"}]}, "containers gets port 80"),
        (probed("nginx", tcpSocket={"host": "db", "port": 80}), {}, "what answers at db"),
        ({"image": "nginx", "lifecycle": {"preStop": {"exec": {"command": ["drain"]}}}}, {}, "`drain` in its preStop"),
        (mounted(sh("echo > /a/b"), "/a"), {"volumes": [{"name": "v", "configMap": {"name": "m"}}]}, "write to /a"),
        (sh("echo > /tmp/b", securityContext={"readOnlyRootFilesystem": True}), VOLUME, "write to /tmp"),
        (sh("sleep 1", env=variables(PATH="/opt")), {}, "in this PATH"),
    ],
)
def test_what_is_not_known_is_named(container, spec, words):
    assert words in guesses(described(container, **spec))


def test_an_unknown_sidecar_of_a_job_runs_on():
    sidecar = {"name": "s", "image": "proxy", "restartPolicy": "Always"}
    spec = {"initContainers": [sidecar], "containers": [{"name": "c", "image": "work"}]}
    assert [model_of(manifest_of(spec, each, True)).seconds for each in (sidecar, *spec["containers"])] == [None, 0]


def test_what_the_user_has_stated_is_no_guess():
    async def scenario(bench):
        await bench.boot(stages={"shop": {"execs": {"check": {}}}})
        bench.pod("stated", {"name": "c", **probed("shop:1", exec={"command": ["check"]})})
        bench.pod("port", {"name": "c", **probed("shop:1", httpGet={"port": 9})})
        bench.pod("other", {"name": "c", **probed("shop:1", exec={"command": ["look"]})})
        await eventually(lambda: all(map(bench.ready, ("stated", "port", "other"))), within=3)
        assert [event["involvedObject"]["name"] for event in bench.events("SimulatorGuess")] == ["other"]

    play(scenario)


def test_a_script_keeps_its_variables_and_its_log_when_the_kubelet_restarts():
    async def scenario(bench):
        await bench.boot()
        script = sh("for i in $(seq $N); do echo $HOSTNAME $i; sleep 20; done; exit $N", env=variables(N="4"))
        bench.pod("counts", {"name": "c", **script}, restartPolicy="Never")
        await eventually(lambda: bench.ready("counts"), within=1)
        await bench.world.crash("kubelet-0")
        await bench.world.restart("kubelet-0")
        await asyncio.sleep(25)
        rpc = Rpc(await bench.world.join("client", "laptop"), keepalive=TIMING.watch_keepalive)

        async def logs(**options):
            async with rpc.stream(
                "kubelet-0", "kubelet.logs", {"namespace": "default", "pod": "counts", **options}
            ) as s:
                return [item.decode() async for item in s]

        assert await logs() == ["counts 1\ncounts 2\n"]
        assert await logs(follow=True, tail=0) == ["counts 3\n", "counts 4\n"]
        await eventually(lambda: bench.status("counts")["phase"] == "Failed", within=1)
        assert bench.state("counts")["state"]["terminated"]["exitCode"] == 4

    play(scenario)


def noted(text):
    head = "capstan: 1\nchecks: [faults-hit]\ncluster: {profile: fast, objects: [deployment-nginx.yaml]}\n"
    return list(guess_notes(read(f"{head}timeline:\n- {text}", "s.yaml")))


def test_notes_follow_the_changes_of_the_timeline():
    ((place, note),) = noted("setImage: {object: deploy/nginx, image: 'shop:2'}")
    assert (place, note.partition(": ")[0]) == (
        "s.yaml:5",
        'deployment/nginx, container "container-0" with image "shop:2"',
    )
    change = "{spec: {template: {spec: {containers: [{name: container-0, command: [./serve]}]}}}}"
    assert "`./serve`" in noted(f"patch: {{object: deployment/nginx, patch: {change}}}")[0][1]


@pytest.mark.parametrize("spec", ["7", "{containers: 7}", "{containers: [{name: c, image: nginx, env: [7]}]}"])
def test_a_malformed_manifest_is_left_to_the_apiserver(spec):
    assert noted(f"apply: {{apiVersion: v1, kind: Pod, metadata: {{name: p}}, spec: {spec}}}") == []


@pytest.mark.slow
def test_nothing_that_is_shipped_needs_a_guess():
    for file in sorted(SCENARIOS.glob("*.yaml")):
        scenario = read(file.read_text(), file.name, file.parent, CHECKS)
        assert "sim" not in scenario.worlds or list(guess_notes(scenario)) == []
