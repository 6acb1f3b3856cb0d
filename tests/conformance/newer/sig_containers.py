"""What a container gets from its kubelet: variables, a user, sysctls, volumes and probes."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import count, eventually, exactly, expect, refusal, throughout
from tests.conformance.newer.objects import AGNHOST, GRPC_SERVER, mounting, pod, shell
from tests.conformance.newer.routines import output_of, start_pod

node = subject("[sig-node]", kubelet=True)
security = subject("[sig-node] Security Context should support", kubelet=True)
ephemeral = subject("[sig-node] Ephemeral Containers [NodeConformance]", kubelet=True)

USER = {"runAsUser": 1001, "runAsGroup": 2002}
SYSCTL = {"name": "kernel.shm_rmid_forced", "value": "1"}


@node("ConfigMap should be consumable as environment variable names with various prefixes", "ConfigMap")
@node("Secrets should be consumable as environment variable names variable names with various prefixes", "Secret")
def prefixes(api, kind):
    field, reference = ("stringData", "secretRef") if kind == "Secret" else ("data", "configMapRef")
    data, all_prefixes = {"key-1": "one", "KEY_2": "two"}, ("", "word_", "42", "-.", "!@#$%^&*() ~")
    api.of(kind).create("it", {field: data})
    sources = [{"prefix": prefix, reference: {"name": "it"}} for prefix in all_prefixes]
    lines = output_of(api, shell(command=["env"], envFrom=sources))
    expect(lines, [f"{prefix}{key}={value}" for prefix in all_prefixes for key, value in data.items()])


@node("Downward API should provide hostIPs as an env var [NodeConformance]")
def host_addresses(api):
    variable = {"name": "ADDRESSES", "valueFrom": {"fieldRef": {"fieldPath": "status.hostIPs"}}}
    (line,) = output_of(api, shell("echo $ADDRESSES", env=[variable]))
    expect(api.of("Pod").get("once")["status"]["hostIPs"], exactly([{"ip": each} for each in line.split(",")]))


@security("pod.Spec.SecurityContext.RunAsUser And pod.Spec.SecurityContext.RunAsGroup [LinuxOnly]", USER, {})
@security(
    "container.SecurityContext.RunAsUser And container.SecurityContext.RunAsGroup [LinuxOnly]",
    {"runAsUser": 7, "runAsGroup": 8},
    USER,
)
def user_and_group(api, of_pod, of_container):
    lines = output_of(api, shell("id -u; id -g", securityContext=of_container), securityContext=of_pod)
    expect(lines, exactly(["1001", "2002"]))


@node("Sysctls [LinuxOnly] [NodeConformance] should reject invalid sysctls", kubelet=False)
def invalid_sysctls(api):
    sysctls = [{"name": name, "value": "1"} for name in ("dash-", "kernel.shmmax", "well-formed", "dots..")]
    status = refusal(lambda: api.of("Pod").create("it", pod(securityContext={"sysctls": sysctls})))
    message = expect(status, {"code": 422})["message"]
    expect({each["name"] for each in sysctls if each["name"] in message}, {"dash-", "dots.."})


@node("Sysctls [LinuxOnly] [NodeConformance] should support sysctls [Environment:NotInUserNS]")
def valid_sysctl(api):
    expect(output_of(api, shell("cat /proc/sys/kernel/shm_rmid_forced"), securityContext={"sysctls": [SYSCTL]}), ["1"])


@node("ImageVolume should succeed with pod and pull policy of Always [LinuxOnly] [MinimumKubeletVersion:1.35]")
def image_volume(api):
    volume = {"name": "data", "image": {"reference": AGNHOST, "pullPolicy": "Always"}}
    reader = shell("head -c 4 /data/agnhost | tail -c 3", volumeMounts=mounting("/data"))
    expect(output_of(api, reader, volumes=[volume]), ["ELF"])


def add_debugger(api, write, name, existing=()):
    pods, containers = (
        api.of("Pod"),
        [*existing, shell(f"echo {name}; exec sleep 3600", name=name, stdin=True, tty=True)],
    )
    write("it/ephemeralcontainers", {"spec": {"ephemeralContainers": containers}})
    found = pods.wait("it", {"status": {"ephemeralContainerStatuses": [{"name": name, "state": {"running": bool}}]}})
    eventually(lambda: pods.get("it/log", container=name).strip(), name)
    return expect(found["spec"]["ephemeralContainers"], count(len(containers)))


@ephemeral("will start an ephemeral container in an existing pod")
def one_debugger(api):
    start_pod(api, "it", pod())
    add_debugger(api, api.of("Pod").strategic_patch, "first")
    expect(api.shell("it", "echo inside", container="first"), "inside")


@ephemeral("should update the ephemeral containers in an existing pod")
def two_debuggers(api):
    start_pod(api, "it", pod())
    existing = add_debugger(api, api.of("Pod").strategic_patch, "first")
    add_debugger(api, api.of("Pod").update, "second", existing)


def start_grpc_server(api, probed_port):
    urls = ["--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://127.0.0.1:2379"]
    server = {
        "name": "main",
        "image": GRPC_SERVER,
        "command": ["etcd", "--data-dir=/data/etcd", *urls],
        "volumeMounts": mounting("/data"),
        "startupProbe": {"grpc": {"port": 2379}, "periodSeconds": 2, "timeoutSeconds": 30, "failureThreshold": 150},
        "livenessProbe": {"grpc": {"port": probed_port}, "timeoutSeconds": 30, "failureThreshold": 2},
    }
    start_pod(api, "it", pod(server, volumes=[{"name": "data", "emptyDir": {}}]))


def restarts(api):
    return api.of("Pod").get("it")["status"]["containerStatuses"][0]["restartCount"]


@node("Probing container should *not* be restarted with a GRPC liveness probe [NodeConformance]")
def healthy_grpc(api):
    start_grpc_server(api, 2379)
    throughout(120, lambda: restarts(api), 0)


@node("Probing container should be restarted with a GRPC liveness probe [NodeConformance]")
def unhealthy_grpc(api):
    start_grpc_server(api, 2333)
    eventually(lambda: restarts(api), lambda number: number >= 1)
