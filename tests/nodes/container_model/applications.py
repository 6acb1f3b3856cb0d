"""A table of small applications with what becomes of each, and scenarios that ask about it in either world."""

import json
from typing import NamedTuple

FATES = {
    # What is awaited first, so that no timing decides; then a question, and the right answer to it.
    "completes": ("job {} is complete", "job {} is failed", "violated"),
    "fails": ("job {} is failed", "job {} is complete", "violated"),
    "ready": ("pod {} is Ready", "pod {} is Running", "ok"),
    "unready": ("event Unhealthy on pod/{} seen >= 2", "pod {} is Ready", "violated"),
    "crashes": ("event BackOff on pod/{} was seen", "pod {} is Ready", "violated"),
}


class Application(NamedTuple):
    """A small application. `fate` is what happens on real processes. `guess` is a part of what the simulator says, if
    it has to guess."""

    fate: str
    container: dict
    spec: dict = {}
    guess: str = ""


def sh(script, **more):
    return {"image": "busybox", "command": ["sh", "-c", script], **more}


def probed(container, **action):
    container = {"image": container} if isinstance(container, str) else container
    return {**container, "readinessProbe": {**action, "periodSeconds": 1, "timeoutSeconds": 1}}


def variables(**values):
    return [{"name": name, "value": value} for name, value in values.items()]


def mounted(container, path):
    return {**container, "volumeMounts": [{"name": "v", "mountPath": path}]}


VOLUME = {"volumes": [{"name": "v", "emptyDir": {}}]}
IDLE = sh("while true; do sleep 1; done")
OWN_NAME = [{"name": "ME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]
FOLLOWED = {
    "and-chain": Application("fails", sh("false && echo done")),
    "date": Application("completes", sh("date; echo hello")),
    "variable": Application("fails", sh('set -e; [ "$MODE" = $(WANTED) ]; true', env=variables(MODE="a", WANTED="b"))),
    "writes": Application("completes", mounted(sh("echo $ME >> /data/log", env=OWN_NAME), "/data"), VOLUME),
    "no-command": Application("completes", {"image": "alpine"}),
    "no-password": Application("fails", {"image": "postgres"}),
    "right-port": Application("ready", probed("nginx", httpGet={"port": 80, "path": "/healthz"})),
    "wrong-port": Application("unready", probed("nginx", httpGet={"port": 81})),
    "wrong-scheme": Application("unready", probed("httpd", httpGet={"port": 80, "scheme": "HTTPS"})),
    "moved": Application("ready", probed({"image": "redis", "args": ["--port", "7000"]}, tcpSocket={"port": 7000})),
    "no-server": Application("unready", probed(IDLE, tcpSocket={"port": 80})),
    "neighbour": Application(
        "ready", probed(IDLE, httpGet={"port": 80}), {"containers": [{"name": "web", "image": "whoami"}]}
    ),
    "exec-probe": Application("unready", probed("nginx", exec={"command": ["sh", "-c", "true && exit 1"]})),
    "init-fails": Application("crashes", {"image": "nginx"}, {"initContainers": [{"name": "i", **sh("! echo")}]}),
}
GUESSED = {
    "init": Application(
        "ready",
        {"image": "nginx"},
        {"initContainers": [{"name": "i", "image": "busybox", "command": ["mkdir", "-p", "cache"]}]},
        'container "i" with image "busybox": the simulator does not know the program `mkdir`, and assumes that the '
        "container ends with 0",
    ),
    "no-program": Application("fails", {"image": "busybox", "command": ["/no/such/program"]}, {}, "`/no/such/program`"),
    "pipe": Application("fails", sh("echo a | grep b"), {}, "syntax at '|'"),
    "no-page": Application(
        "unready",
        probed(mounted({"image": "nginx"}, "/usr/share/nginx/html"), httpGet={"port": 80}),
        VOLUME,
        "what port 80 answers in its readinessProbe, and assumes that this succeeds",
    ),
    "no-file": Application("unready", probed(IDLE, exec={"command": ["cat", "/ready"]}), {}, "`cat` in its readiness"),
}
PLACEHOLDER = {"shop": Application("ready", {"image": "example.test/shop:1.4"}, {}, "does not know this image")}


def manifest(name, application):
    spec = {"terminationGracePeriodSeconds": 0, **application.spec}
    spec["containers"] = [{"name": "c", **application.container}, *spec.get("containers", ())]
    if not FATES[application.fate][0].startswith("job"):
        return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}
    job = {"backoffLimit": 0, "template": {"spec": {**spec, "restartPolicy": "Never"}}}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}, "spec": job}


def scenario(applications, within, **more):
    """The deletion is a fault. Before the first fault, a failed wait would mean that the run could not start."""
    fates = [[text.format(name) for text in FATES[each.fate][:2]] for name, each in applications.items()]
    timeline = [
        {"apply": {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "doomed"}}},
        {"delete": {"kind": "ConfigMap", "name": "doomed"}},
        {"apply": [manifest(name, each) for name, each in applications.items()]},
        {"parallel": [{"await": first, "within": within} for first, _ in fates]},
        {"parallel": [{"await": question, "within": 0.2} for _, question in fates]},
    ]
    head = {"capstan": 1, "cluster": {"profile": "fast", "masters": 1, "workers": 1}, "duration": 0.1, "settle": 0.1}
    return json.dumps({**head, "timeline": timeline, "checks": ["faults-hit"], **more}, indent=1)


def answers(run, applications):
    """Returns the outcomes of both waits of each application."""

    def outcome(condition):
        (found,) = [m.outcome for m in run.moments if m.text.startswith(f"await {condition}")]
        return found

    return {name: [outcome(t.format(name)) for t in FATES[each.fate][:2]] for name, each in applications.items()}


def right_answers(applications):
    return {name: ["ok", FATES[each.fate][2]] for name, each in applications.items()}
