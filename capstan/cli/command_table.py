"""The names of all commands, and what the help says about each. It imports none of them."""

from collections.abc import Sequence

SECTIONS: dict[str, dict[str, tuple[str, str]]] = {
    "Cluster": {
        "up": ("cli.cluster.lifecycle", "Start a cluster and wait until its nodes are Ready."),
        "down": ("cli.cluster.lifecycle", "Stop every process of a cluster; --wipe deletes its files too."),
        "status": ("cli.cluster.lifecycle", "Show machines, processes, faults and the store's leader."),
        "ls": ("cli.cluster.clusters", "List all clusters of your account, in whatever folder."),
        "ui": ("cli.cluster.ui", "See the cluster in a browser, and break it with a click."),
        "why": ("cli.experiments.why", "Say why something happened or waits, back to the fault or request."),
        "time": ("cli.cluster.cluster_time", "Stop, step, speed up or turn back the time of a simulated cluster."),
        "doctor": ("cli.doctor.command", "Say what is wrong with a cluster, and what mends it."),
        "node": ("cli.cluster.lifecycle", "Add a worker to the running cluster, or remove one."),
        "federation": ("federation.cli", "Run several clusters under one hub: up, status, join, leave, down."),
        "tour": ("cli.tour", "See it all at work: start, deploy, partition, failover, stop."),
    },
    "Objects, as with kubectl": {
        "get": ("cli.kubectl.get", "List objects: pods, nodes, deployments and any other kind."),
        "describe": ("cli.kubectl.get", "Print objects in detail, with their events."),
        "apply": ("cli.kubectl.objects", "Create or change objects from files."),
        "create": (
            "cli.kubectl.objects",
            "Create objects from files, or a deployment, namespace, configmap or secret.",
        ),
        "delete": ("cli.kubectl.objects", "Delete objects by file, name or label."),
        "scale": ("cli.kubectl.workloads", "Set the number of replicas."),
        "label": ("cli.kubectl.objects", "Set or remove labels."),
        "placement": ("cli.kubectl.placement", "Show why a pod is on its node, or on none."),
        "top": ("cli.kubectl.top", "Show the CPU and memory that nodes or pods use."),
        "logs": ("cli.kubectl.pods", "Print the log of a container."),
        "exec": ("cli.kubectl.pods", "Run a command in a container."),
        "rollout": ("cli.kubectl.workloads", "Manage rollouts: status, history, undo, pause, resume, restart."),
    },
    "Images and containers, as with docker": {
        "image": ("cli.cluster.image", "Load, pull, build and list images."),
        "container": ("cli.cluster.container", "run, ps, logs, exec, port, stats, rm: each container is a pod."),
    },
    "Faults": {
        "kill": ("cli.cluster.faults", "Kill processes or containers, until `restart` or `heal ID`."),
        "pause": ("cli.cluster.faults", "Stop processes or containers, until `resume` or `heal ID`."),
        "resume": ("cli.cluster.faults", "Let paused processes or containers go on."),
        "restart": ("cli.cluster.faults", "Start processes or containers again, with their disks."),
        "poweroff": ("cli.cluster.faults", "Cut the power of machines, until `poweron` or `heal ID`."),
        "poweron": ("cli.cluster.faults", "Start machines that are off."),
        "partition": ("cli.cluster.faults", 'Cut the links between groups: "master-0 | rest".'),
        "isolate": ("cli.cluster.faults", "Cut machines or hosts off from all others."),
        "delay": ("cli.cluster.faults", "Deliver messages later."),
        "loss": ("cli.cluster.faults", "Lose messages."),
        "faults": ("cli.cluster.faults", "List the faults in force, with what each has hit."),
        "heal": ("cli.cluster.faults", "End one fault by its ID, or all with --all."),
        "strike": ("cli.cluster.strike", "Carry out any action of scenarios, and undo it when it is over."),
    },
    "Traffic": {
        "run-on": (
            "cli.cluster.run_on",
            "Run a command of yours on a machine, so that its network faults hold for it.",
        ),
        "trace": ("cli.cluster.traffic", "Show the way of a connection: rule, endpoint, policies, faults."),
        "policy": ("cli.cluster.traffic", "Show what NetworkPolicies allow."),
    },
    "Experiments": {
        "survive": ("cli.experiments.survive", "Find out what takes your application down, and what mends it."),
        "run": ("cli.experiments.run", "Run a scenario, simulated or real, and check what happened."),
        "sweep": (
            "cli.experiments.sweep",
            "Run the variants of a sweep file under many seeds, and plot what they measure.",
        ),
        "hunt": ("cli.experiments.hunt", "Search for random faults that break a promise."),
        "replay": ("cli.experiments.run", "Repeat a simulated run, and compare the two byte by byte."),
        "scenario": ("cli.experiments.scenario", "List, show, check and convert scenario files."),
        "report": ("cli.experiments.report", "Write the HTML page of a run, or of two runs side by side."),
        "export": ("cli.experiments.export", "Write the operations, events, faults and decisions of a run as CSV."),
        "check": ("cli.experiments.check", "Check a history or a recorded run; convert histories."),
        "check-operator": (
            "cli.experiments.check_operator",
            "See whether an operator of yours is safe on a stale cache.",
        ),
        "cap": (
            "cli.experiments.cap",
            "Partition a store, and see what each engine gives up: consistency or availability.",
        ),
        "gym": ("cli.course.gym", "Find and mend an incident whose cause is hidden."),
        "failures": (
            "cli.experiments.failures",
            "Compute what stops after each single and double loss, and what comes back.",
        ),
        "zoo": ("cli.experiments.zoo", "Test the checks themselves: do they find planted bugs?"),
        "bench": ("cli.bench", "Run benchmarks: boot, failover, links, sim, ..."),
        "lab": ("cli.course.lab", "A course that grades itself: start, check and grade labs."),
    },
    "Administration": {
        "store": ("cli.store.commands", "Manage the store: members, leader, backups, compaction, quota."),
        "certs": ("cli.cluster.certs", "Show and renew certificates."),
        "secrets": ("cli.cluster.secrets", "Manage the keys that encrypt Secrets in the store."),
        "compile": ("cli.compile", "Compile the cores of the store and the simulator, which makes them faster."),
        "install": ("cli.install", "Add the package raftos to this installation."),
    },
    "This program": {
        "help": ("cli.help", "Show the help of a command, or all commands with --all."),
        "version": ("cli.help", "Show the version."),
        "completion": ("cli.completion.command", "Print the script with which bash, zsh or fish completes commands."),
    },
}
"""All commands by their section of `help --all`, each with its module and its line."""
COMMANDS = {name: entry for section in SECTIONS.values() for name, entry in section.items()}
FIRST_HELP = {
    "Begin here": ("survive", "tour"),
    "Run a cluster": ("up", "status", "ui", "ls", "doctor", "down"),
    "Use it, as with kubectl": ("apply", "get", "logs"),
    "Break it": ("kill", "poweroff", "isolate", "partition", "why", "heal"),
    "Test and learn": ("run", "hunt", "gym", "lab"),
}
"""The commands that `capstan --help` shows, in the order in which a newcomer wants them."""
AS_KUBECTL = frozenset(SECTIONS["Objects, as with kubectl"]) - {"placement"}
"""The commands that kubectl has too."""
SHOWING_VALUES = frozenset(
    {
        *("get", "logs", "exec", "run-on", "scenario show", "scenario convert"),
        *("container run", "container logs", "container exec", "image inspect"),
    }
)
"""These commands exist to hand out an object, a program's output or a file as it is. So their standard output keeps
secret values, while that of every other command is masked."""


def shows_values(args: Sequence[str]) -> bool:
    """Returns whether the standard output of the command with these arguments keeps secret values."""
    name = args[0] if args else ""
    options = [word.partition("=")[0] for word in args]
    if name == "logs" and {"--component", "--journal"} & set(options):
        return False  # that is a record of Capstan's own
    if name in AS_KUBECTL and any(option.startswith(("-o", "--output")) for option in options):
        return True  # as in `create secret ... --dry-run=client -o yaml`
    return name in SHOWING_VALUES or " ".join(args[:2]) in SHOWING_VALUES
