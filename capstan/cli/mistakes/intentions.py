"""What people mean by the words and options of kind, minikube, Docker and kubectl, and how Capstan does it.

In the answers, `{down --wipe}` stands for a whole command line. `{kubectl}` is the typed line as kubectl's, and
`{kubeconfig}` the cluster's file.
"""

from collections.abc import Mapping


def _each(table: Mapping[str, str]) -> dict[str, str]:
    return {words: answer for several, answer in table.items() for words in several.split(", ")}


KUBECTL = "use kubectl for that: `{kubectl}`"

COMMANDS = _each(
    {
        # clusters
        "start, init, boot, cluster create": "`{up}` starts a cluster, also one that was stopped; "
        "`{restart TARGET}` starts one of its processes again",
        "stop, shutdown, halt, quit, exit": "`{down}` stops the cluster and keeps its data; "
        "`{kill TARGET}` stops one process or pod",
        "destroy, reset, wipe, clean, teardown, cluster delete": "`{down --wipe}` stops the cluster and deletes its "
        "data; `{heal --all}` only ends its faults",
        "list, cluster, clusters, profile": "`{ls}` lists your clusters, and `{up}` starts one",
        "ps": "`{get pods}` lists pods, `{status}` the cluster's own processes, and `{ls}` your clusters",
        "cluster-info, info": "`{status}` shows the cluster's machines and processes",
        "dashboard, open, web, gui": "`{ui}` shows the cluster in a browser",
        "config, kubeconfig, context, env, update-context": "`export KUBECONFIG={kubeconfig}` "
        "points kubectl and helm to the cluster; Capstan's own commands take --cluster NAME",
        "addons, addon": "add-ons are options of `up`: `{up --ingress}`, `{up --cloud}`",
        "tunnel, ip, service": "`{get services}` shows the addresses of Services, and `{status}` the ways to them",
        "ssh, shell, sh, bash": "`{exec POD -- COMMAND}` runs a command in a pod, and `{run-on MACHINE -- COMMAND}` "
        "on a machine",
        "backup, snapshot, store snapshot, store save": "`{store backup FILE}` saves the cluster's objects",
        "restore": "`{store restore FILE}` restores a backup; `{heal --all}` ends all faults",
        # images and containers
        "load, import": "`docker save IMAGE | {image load -}` loads an image",
        "build": "`{image build -t NAME FOLDER}` builds an image",
        "pull": "`{image pull IMAGE}` downloads an image",
        "push, image push": "no registry is needed: `docker save IMAGE | {image load -}` gives an image to the nodes",
        "images, image list": "`{image ls}` lists images",
        "rmi": "`{image rm IMAGE}` removes an image",
        "tag": "`{image tag SOURCE TARGET}` gives an image another name",
        "containers, container ls, container list": "`{container ps}` lists containers",
        "rm, remove, container stop": "`{delete pod NAME}` deletes a pod, and `{kill pod:NAME}` kills its containers",
        "inspect, show": "`{describe KIND NAME}` shows an object, and `{image inspect IMAGE}` an image",
        "stats": "`{top pods}` shows the CPU and memory in use, and `{status}` the cluster's processes",
        "compose": "Capstan runs Kubernetes manifests, which `kompose convert` makes; then use `{apply -f FILE}`",
        # objects
        "deploy": "`{apply -f FILE}` deploys manifests",
        "watch": "`{get pods --watch}` prints each change, and `{ui}` shows it in a browser",
        "helm": "helm itself works with the cluster, after `export KUBECONFIG={kubeconfig}`",
        "kubectl": "kubectl itself works with the cluster: `{kubectl}`",
        "annotate, api-resources, api-versions, attach, auth, autoscale, cordon, cp, diff, drain, edit, explain, "
        "expose, patch, port-forward, proxy, replace, set, taint, uncordon, wait": KUBECTL,
        # faults and experiments
        "chaos, break, inject, test": "`{survive FOLDER}` tries the usual faults on your manifests; "
        "`{help --all}` lists the commands for single faults",
        "crash": "`{kill TARGET}` kills a process or pod, and `{poweroff MACHINE}` a whole machine",
        "reboot": "`{poweroff MACHINE --for 5s}` turns a machine off and on again, in order with --graceful",
        "unpause": "`{resume TARGET}` lets a paused process or pod go on",
        "latency, slow": "`{delay 100ms --from TARGET}` delays messages",
        "drop": "`{loss 30% --from TARGET}` loses messages",
        "split, netsplit, cut, disconnect": "`{isolate TARGET}` cuts a machine off, and "
        "`{partition 'master-0 | rest'}` splits the cluster",
        "undo, fix, repair, recover, clear, reconnect": "`{heal --all}` ends all faults, and `{doctor}` says what "
        "else is wrong",
        "targets": "`{help kill}` lists the targets of faults",
        "demo, tutorial": "`{tour}` shows Capstan at work",
        "scenarios, examples, scenario ls": "`{scenario list}` lists the shipped scenarios",
        "scenario run": "`{run SCENARIO}` runs a scenario",
        "labs, lab ls": "`{lab list}` lists the labs",
        "gym stop, gym end, gym down": "`{gym give-up}` ends the round, and `{down --cluster gym}` stops its cluster",
        "federation create, federation start": "`{federation up}` starts a hub and its members",
        "federation delete, federation stop": "`{federation down}` stops a hub and its members",
    }
)
"""Answers to commands that Capstan does not have."""

PHRASES = _each(
    {
        "create cluster": "`{up}` starts a cluster",
        "delete cluster, delete clusters, delete": "`{down --wipe}` stops the cluster and deletes its data",
        "get clusters, get cluster, get contexts": "`{ls}` lists your clusters",
        "describe cluster, get machines, get hosts": COMMANDS["info"],
        "get kubeconfig, export kubeconfig": COMMANDS["kubeconfig"],
        "get faults": "`{faults}` lists the faults in force",
        "get images": COMMANDS["images"],
        "get containers": COMMANDS["containers"],
        "get scenarios": COMMANDS["scenarios"],
        "get logs": "`{logs POD}` prints the log of a pod",
        "restart deployment, restart deploy": "`{rollout restart deployment/NAME}` replaces the pods one by one",
        "node list, node ls": "`{get nodes}` lists the nodes",
        "node stop, node start": "`{poweroff MACHINE}` stops a node, and `{poweron MACHINE}` starts it",
    }
)
"""Answers to the first two words of a command that has failed. They are no mistake in themselves: on a federation's
hub, and with some operators, `clusters` is a kind."""

OPTIONS = _each(
    {
        "-v, -V": "`{version}` shows the version",
        "up --nodes, up --agents, up --servers, up -n": "--workers N and --masters N say how many nodes there are",
        "up --config, up -f": "a cluster is described by options, such as `{up --masters 1 --workers 2}`",
        "up --driver, up --image, up --kubernetes-version": "nodes are plain processes and need no driver or image",
        "up --no-open, up --port, up --read-only": "run `{up}` first, and then `{ui}` with that option",
        "up -d, up --detach": "leave it out: the cluster goes on in the background",
        "down --all": "`{ls}` lists your clusters, each with the command that stops it",
        "down -v, down --volumes, down --purge": "`{down --wipe}` deletes the cluster's data too",
        "run --image, run -i, run -d, run -p, run --rm": "`run` is for scenarios; `{container run IMAGE}` runs an "
        "image as a pod",
        "run --junit, run --junitxml, survive --junit, survive --junitxml": "leave it out: junit.xml is always "
        "written, into the folder that --out names",
        "kill -9": "leave it out: `kill` always sends SIGKILL",
        "apply -k, apply --kustomize": "`kubectl kustomize FOLDER | {apply -f -}` applies a kustomize folder",
        "survive -f, survive --filename": "name the manifests without an option: `{survive PATH}`",
    }
)
"""Answers to options that a command does not have."""

OTHER_NAMES = _each(
    {
        "--context, --kubeconfig, --name, --profile, -p": "--cluster NAME",
        "--duration, --time, --timeout, --during": "--for DURATION",
        "--json, --format": "--output json",
        "--sim, --simulate, --simulator": "--world sim",
        "--proc, --real": "--world proc",
        "--file": "--filename FILE",
        "--output-dir, --dir": "--out PATH",
    }
)
"""Other tools' names for options of Capstan."""

ARGUMENTS = _each(
    {
        "partition": "the groups are one word, with | between them: `{partition 'master-0 | master-1, master-2'}`",
        "delay": "targets follow --from or --to: `{delay 100ms --from worker-0}`",
        "loss": "targets follow --from or --to: `{loss 30% --from worker-0}`",
        "strike": "the entry is one word of YAML: `{strike 'kill: leader:store' --for 5s}`",
        "logs": "name one pod as `{logs POD}` or `{logs deployment/NAME}`, and its container with -c NAME",
        "up": "its size is given by options, as in `{up --masters 1 --workers 3}`",
        "run": "`{run SCENARIO}` takes one scenario; manifests follow -f",
    }
)
"""Answers to more arguments than a command takes."""
