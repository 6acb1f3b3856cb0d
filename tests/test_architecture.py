"""The layers, the purity and the sizes that docs/contributing/architecture.md promises, read from the source itself."""

import ast
import re
from graphlib import CycleError, TopologicalSorter
from importlib.util import resolve_name
from itertools import pairwise
from pathlib import Path

import pytest

from cluster._experiments.scenario.actions import ACTIONS
from cluster._legacy.paths import STAYING

ROOT = Path(__file__).resolve().parents[1]
OURS = ("cluster", "store", "nodes", "capstan")
LEAVES = (ast.Name, ast.Constant, ast.expr_context, ast.operator, ast.cmpop, ast.alias)
BRANCHES = {
    c for c in vars(ast).values() if isinstance(c, type) and issubclass(c, ast.AST) and not issubclass(c, LEAVES)
}

WINGS = (
    *(f"cluster._{name}" for name in "base world kubernetes containers experiments survive course entrances".split()),
    "cluster._library",
    "cluster._own_hosts",
    "cluster._legacy",
    "store._raftos",
    "store._slow_disk",
    "store._teaching",
    *(f"nodes._{name}" for name in "kubelet runtime proxy network addons cloud".split()),
)

IN_CIRCLES = {
    *(f"cluster._kubernetes.apiserver.{name}" for name in ("bus", "component")),
    *(
        f"cluster._kubernetes.apiserver.rest.{name}"
        for name in "handlers metrics over_bus request_metrics server".split()
    ),
    *(f"store.engines.eventual.{name}" for name in ("member", "replication", "service")),
    *(f"store.engines.raftos.{name}" for name in ("member", "service")),
    *(f"store.mvcc.{name}" for name in ("space", "transactions")),
}
"""In these, a part names the type of the whole that holds it. No other modules may import each other."""

DECISIONS = {ast.If, ast.IfExp, ast.For, ast.AsyncFor, ast.While, ast.ExceptHandler, ast.match_case}
MAX_PATHS = 20
"""A function with more paths decides two things. tests/intricate.txt names the old ones, and may only get shorter."""

MAX_FILE, MAX_FUNCTION = 800, 100
"""Lines. Only the absurd is refused: a file has one job, and is split when it has two."""

GROUND = (
    "cluster._base.expendable_thread",
    "cluster._base.lifeline",
    "cluster._base.node_hosts",
    "cluster._base.added_hosts",
    "cluster._base.cluster_names",
    "cluster._base.formats",
    "cluster._base.initial_logs",
    "cluster._base.name_ranges",
    "cluster._base.spool",
    "cluster._base.overwriting",
    "cluster._base.state_folder",
    "cluster._base.state_search",
    "cluster._world.member_host",
    "cluster._world.timer_notes",
    "cluster._world.in_process",
    "cluster._base.backoff",
    "cluster._base.chance",
    "cluster._base.distributions",
    "cluster._base.ticks",
    "cluster._base.oom",
    "cluster._base.protobuf",
    "cluster._base.http2",
    "cluster._base.errors",
    "cluster._base.libraries",
    "cluster._base.prefixes",
    "cluster._base.listing",
    "cluster._base.user_sources",
    "cluster._base.user_modules",
    "cluster._base.memory_folders",
    "cluster._base.inputs",
    "cluster._base.forbidden_calls",
    "cluster._base.printable",
    "cluster._base.spreadsheet",
    "cluster._base.program",
    "cluster._base.config",
    "cluster._base.timer_support",
    "cluster._base.timers",
    "cluster._base.address_plan",
    "cluster._base.addresses",
    "cluster._base.framing",
    "cluster._world.wire",
    "cluster._world.host",
    "cluster._world.choices",
    "cluster._world.container_rules",
    "cluster._world.protocol_rules",
    "cluster._world.api_faults",
    "cluster._world.cpu",
    "cluster._world.decisions",
    "cluster._world.disk_faults",
    "cluster._world.faults",
    "cluster._world.held_faults",
    "cluster._world.hindrances",
    "cluster._world.journal",
    "cluster._world.journal_text",
    "cluster._world.message_filter",
    "cluster._world.raft_summary",
    "cluster._world.power",
    "cluster._world.program_exit",
    "cluster._world.reasons",
    "cluster._world.refusals",
    "cluster._world.routine",
    "cluster._world.retransmission",
    "cluster._world.ruleset",
    "cluster._world.shown_states",
    "cluster._world.starvation",
    "cluster._world.state_words",
    "cluster._world.unwritten_disk",
    "cluster._world.interface",
)
BUS = ("cluster._world.rpc", "cluster._world.rpc_batching", "cluster._world.signs_of_life", "cluster._world.stream")
APART = (*BUS, "nodes._network.datapath")
"""These lie in the folder of a lower layer, so a row has to name them to allow them."""
TALK = (*BUS, "cluster._world", *GROUND)
API = ("cluster._kubernetes.api",)
REACH = ("cluster._kubernetes.client", *API, *TALK)
LIBRARY = (
    "cluster._base.secret_notes",
    "store",
    "cluster._experiments.controls",
    "cluster._experiments.hunt",
    "cluster._experiments.why",
    "cluster._kubernetes.addons",
    "cluster._experiments.checkers",
    "cluster._base.compiled",
    "cluster._base.documents",
    "cluster._base.durable",
    "cluster._experiments.execution",
    "cluster._experiments.history",
    "cluster._containers.images",
    "cluster._kubernetes.pki",
    "cluster._experiments.report",
    "cluster._experiments.scenario",
    "cluster._kubernetes.topology",
    "cluster._base.units",
    *REACH,
)
"""What lies below `cluster._library`, and so below every entrance."""

STAGES = ("application", "sources", "trials", "causes", "patches", "report", "cuts", "command")
"""The stages of `survive`. Each may import those before it."""
SURVIVE_VALUES = (
    *(f"cluster._base.{name}" for name in "address_plan config documents errors formats printable units".split()),
    *(f"cluster._experiments.{name}" for name in ("checkers", "history", "report", "scenario")),
    "cluster._containers.simulated",
    "cluster._survive.phrases",
    "cluster._survive.refusals",
    *API,
)
REPORT_VALUES = tuple(
    f"cluster._survive.report.{name}" for name in ("entrances", "harm_text", "model", "provenance", "ranking", "result")
)
TRIAL_SHELLS = ("answer_folder", "cache", "job", "pool_executor", "serialization", "simulated_job")
READS_MANIFESTS = ("cluster._library.objects",)
RUNS_CLUSTERS = ("cluster._library", "cluster._experiments.campaign", *LIBRARY)


def up_to(stage):
    return (*(f"cluster._survive.{name}" for name in STAGES[: STAGES.index(stage) + 1]), *SURVIVE_VALUES)


MAY_IMPORT: dict[str, tuple[str, ...]] = {
    # package: what of ours it may import besides itself; the longest matching name counts
    "cluster._containers.simulated": (
        "cluster._base.errors",
        "cluster._base.units",
        "cluster._kubernetes.api",
        "cluster._containers.images.entry_point",
        "cluster._containers.images.catalogue",
    ),
    "cluster._kubernetes.upstream": ("cluster._kubernetes.controllers", "cluster.controllers", *REACH),
    "cluster._base.formats": ("cluster._base.errors",),
    "cluster._base.spool": ("cluster._base.errors",),
    "cluster._base.state_folder": (
        "cluster._base.listing",
        "cluster._base.durable",
        "cluster._base.errors",
        "cluster._base.state_search",
    ),
    "cluster._base.state_search": (),
    "cluster._base.backoff": (),
    "cluster._base.chance": (),
    "cluster._base.distributions": (),
    "cluster._base.ticks": (),
    "cluster._base.oom": (),
    "cluster._base.expendable_thread": (),
    "cluster._base.lifeline": (),
    "cluster._base.protobuf": (),
    "cluster._base.http2": (),
    "cluster._base.compiled": (),
    "cluster._base.durable": (),
    "cluster._base.trees": ("cluster._base.durable",),
    "cluster._base.errors": (),
    "cluster._base.libraries": (),
    "cluster._base.prefixes": (),
    "cluster._base.listing": (),
    "cluster._base.overwriting": ("cluster._base.errors", "cluster._base.listing"),
    "cluster._base.user_sources": (),
    "cluster._base.user_modules": (),
    "cluster._base.inputs": (),
    "cluster._base.memory_folders": ("cluster._base.inputs",),
    "cluster._base.forbidden_calls": (),
    "cluster._base.secret_notes": (),
    "cluster._base.printable": (),
    "cluster._base.spreadsheet": (),
    "cluster._base.program": (),
    "cluster._base.framing": (),
    "cluster._base.windows": (),
    "cluster._base.addresses": ("cluster._base.errors",),
    "cluster._base.address_plan": ("cluster._base.addresses", "cluster._base.errors"),
    "cluster._base.documents": ("cluster._base.errors", "cluster._base.secret_notes"),
    "cluster._base.units": ("cluster._base.errors",),
    "cluster._base.added_hosts": ("cluster._base.errors",),
    "cluster._base.config": (
        "cluster._base.added_hosts",
        "cluster._base.address_plan",
        "cluster._base.cluster_names",
        "cluster._base.errors",
    ),
    "cluster._own_hosts": ("cluster._base.printable", "cluster._base.units", "store", *REACH),
    "cluster._base.timers": ("cluster._base.config", "cluster._base.errors", "cluster._base.units"),
    "cluster._base.timer_support": ("cluster._base.config", "cluster._base.errors", "cluster._base.timers"),
    "cluster._base.cluster_names": ("cluster._base.errors",),
    "cluster._base.node_hosts": (),
    "cluster._base.initial_logs": ("cluster._base.errors",),
    "cluster._base.name_ranges": ("cluster._base.errors",),
    "cluster._world.wire": ("cluster._world.host",),
    "cluster._world": GROUND,
    "cluster._world.choices": ("cluster._base.errors", "cluster._base.units"),
    "cluster._world.sim": GROUND,
    "cluster._world.proc": ("cluster._base.compiled", "cluster._base.durable", "cluster._world.member_world", *GROUND),
    "cluster._world.rpc": (*BUS, *GROUND),
    "cluster._world.rpc_batching": GROUND,
    "cluster._world.signs_of_life": GROUND,
    "cluster._world.stream": ("cluster._world.signs_of_life", *GROUND),
    "cluster._kubernetes.preloading": ("cluster._kubernetes.topology", *API, *GROUND),
    "cluster._kubernetes.topology": (
        "cluster._base.node_hosts",
        "cluster._base.added_hosts",
        "cluster._base.cluster_names",
        "cluster._base.addresses",
        "cluster._base.config",
        "cluster._base.timers",
        "cluster._world",
        "store.engines",
    ),
    "cluster._kubernetes.api": ("cluster._base.errors",),
    "cluster._kubernetes.api.kubelet_settings": ("cluster._base.errors", "cluster._base.units", *API),
    "cluster._kubernetes.api.shutdown_settings": ("cluster._base.errors", "cluster._base.units", *API),
    "cluster._experiments.scenario": (
        "cluster._base.inputs",
        "cluster._base.listing",
        "cluster._base.distributions",
        "cluster._base.added_hosts",
        "cluster._base.node_hosts",
        "cluster._base.address_plan",
        "cluster._world.choices",
        "cluster._world.container_rules",
        "cluster._world.power",
        "cluster._base.formats",
        "cluster._base.cluster_names",
        "cluster._containers.simulated",
        "cluster._base.documents",
        "cluster._base.errors",
        "cluster._containers.images.entry_point",
        "cluster._base.program",
        "cluster._base.config",
        "cluster._base.initial_logs",
        "cluster._base.timer_support",
        "cluster._base.timers",
        "cluster._base.units",
        "cluster._kubernetes.api",
    ),
    "cluster._base.quantiles": (),
    "cluster._containers.images": (
        "cluster._base.listing",
        "cluster._base.trees",
        "cluster._base.formats",
        "cluster._base.state_folder",
        "cluster._base.config",
        "cluster._base.durable",
        "cluster._base.errors",
        "cluster._base.units",
        "cluster._world.proc",
    ),
    "cluster._experiments.history": (
        "cluster._world.shown_states",
        "cluster._base.secret_notes",
        "cluster._base.added_hosts",
        "cluster._world.decisions",
        "cluster._world.faults",
        "cluster._world.hindrances",
        "cluster._base.address_plan",
        "cluster._world.power",
        "cluster._base.cluster_names",
        "cluster._base.spool",
        "cluster._base.documents",
        "cluster._kubernetes.api",
        "cluster._base.config",
        "cluster._base.errors",
        "cluster._base.framing",
        "cluster._world.wire",
        "cluster._world.journal",
        "cluster._world.starvation",
    ),
    "cluster._experiments.checkers": (
        "cluster._world.decisions",
        "cluster._world.container_rules",
        "cluster._world.power",
        "cluster._world.state_words",
        "cluster._base.added_hosts",
        "cluster._base.cluster_names",
        "cluster._base.spool",
        "cluster._base.quantiles",
        "cluster._experiments.history",
        "cluster._containers.images.entry_point",
        "cluster._containers.simulated.manifest",
        "cluster._containers.simulated.footprint",
        "cluster._containers.simulated.request_cost",
        "cluster._kubernetes.api",
        "cluster._base.config",
        "cluster._base.timers",
        "cluster._base.errors",
        "cluster._base.units",
        "cluster._world.faults",
        "cluster._world.journal",
        "cluster._world.ruleset",
    ),
    "cluster._kubernetes.client": (*API, *TALK),
    "cluster._kubernetes.addons": REACH,
    "cluster._kubernetes.balancer": GROUND,
    "cluster._kubernetes.pki": (
        "cluster._base.listing",
        "cluster._base.durable",
        "cluster._base.errors",
        "cluster._base.program",
    ),
    "cluster._kubernetes.apiserver": (
        "cluster._base.documents",
        "cluster._kubernetes.pki",
        "store._slow_disk",
        "store.engines",
        "store.client",
        "store.mvcc.values",
        *API,
        *TALK,
    ),
    "cluster._kubernetes.controllers": ("cluster._kubernetes.pki", "cluster.controllers", *REACH),
    "cluster.controllers": REACH,
    "cluster.labs": ("store.raft",),
    "nodes.proxy": ("cluster._base.address_plan", *API),
    "cluster._kubernetes.controllers.federation": (
        "cluster._kubernetes.addons",
        "cluster._kubernetes.controllers",
        "cluster.controllers",
        "cluster._base.documents",
        *REACH,
    ),
    "cluster._kubernetes.scheduler": REACH,
    "cluster._experiments.why.main_chain": (
        "cluster._experiments.why",
        "cluster._experiments.checkers.checker",
        "cluster._experiments.history",
        *GROUND,
    ),
    "cluster._experiments.why.anomalies": (
        "cluster._experiments.why",
        "cluster._experiments.checkers.clients",
        "cluster._experiments.history",
        *GROUND,
    ),
    "cluster._experiments.why": (
        "cluster._base.node_hosts",
        "cluster._experiments.history",
        "cluster._base.units",
        # It asks their pure cores why a node is left out, so that it has no second copy of their rules.
        *(f"cluster._kubernetes.controllers.{name}" for name in ("daemonset_pods", "rollout")),
        *(f"cluster._kubernetes.scheduler.{name}" for name in "filters infos pod_filters remedies snapshot".split()),
        # These know on which port a well-known server listens.
        *(f"cluster._containers.simulated.{name}" for name in ("manifest", "model")),
        *API,
        *GROUND,
    ),
    "cluster._experiments.report": (
        "cluster._base.added_hosts",
        "cluster._base.units",
        "cluster._world.shown_states",
        "cluster._world.state_words",
        "cluster._base.spreadsheet",
        "cluster._world.decisions",
        "cluster._base.printable",
        "cluster._world.raft_summary",
        "cluster._world.timer_notes",
        "cluster._experiments.why",
        "cluster._base.address_plan",
        "cluster._world.power",
        "cluster._world.program_exit",
        "cluster._base.formats",
        "cluster._base.cluster_names",
        "cluster._base.spool",
        "cluster._base.documents",
        "cluster._base.quantiles",
        "cluster._experiments.history",
        "cluster._experiments.checkers",
        "cluster._base.config",
        "cluster._base.timers",
        "cluster._base.errors",
        "cluster._base.program",
        "cluster._world.journal",
        *API,
    ),
    "cluster._experiments.execution": (
        "cluster._base.node_hosts",
        "cluster._own_hosts",
        "cluster._base.formats",
        "cluster._base.durable",
        "cluster._base.trees",
        "cluster._containers.simulated",
        "cluster._kubernetes.addons",
        "store.engines",
        "store.client",
        "store.mvcc.values",
        "cluster._experiments.scenario",
        "cluster._experiments.history",
        "cluster._experiments.checkers",
        "cluster._experiments.report",
        "cluster._kubernetes.topology",
        "cluster._base.units",
        *REACH,
    ),
    "cluster._experiments.controls": (
        "cluster._experiments.report.controls",
        "cluster._experiments.checkers",
        "cluster._experiments.execution",
        "cluster._experiments.history",
        "cluster._experiments.scenario",
        *API,
        *GROUND,
    ),
    "cluster._experiments.hunt": (
        "cluster._base.added_hosts",
        "cluster._kubernetes.api",
        "cluster._experiments.checkers",
        "cluster._base.config",
        "cluster._base.timer_support",
        "cluster._base.timers",
        "cluster._base.errors",
        "cluster._experiments.scenario",
        "cluster._base.units",
        "store.engines",
    ),
    "cluster._experiments.execution.backups": LIBRARY,
    "cluster._experiments.execution.nemesis.restore": ("cluster._experiments.execution", *LIBRARY),
    "cluster._experiments.execution.inspection": ("cluster._experiments.execution", *LIBRARY),
    "cluster._experiments.execution.nemesis.ambush": ("cluster._experiments.execution", *LIBRARY),
    "cluster._experiments.search": (
        "cluster._experiments.hunt",
        "cluster._experiments.execution",
        "cluster._experiments.scenario",
        "cluster._world.sim",
        *GROUND,
    ),
    "cluster._experiments.campaign": (
        "cluster._base.units",
        "cluster._experiments.search",
        "cluster._base.node_hosts",
        "cluster._base.durable",
        "cluster._experiments.hunt",
        "cluster._base.compiled",
        "cluster._experiments.execution",
        "cluster._experiments.scenario",
        "cluster._experiments.history",
        "cluster._experiments.checkers",
        "cluster._experiments.report",
        "cluster._kubernetes.topology",
        "cluster._world.sim",
        *TALK,
    ),
    "cluster._course.maelstrom": (
        "cluster._experiments.execution",
        "cluster._experiments.scenario",
        "cluster._experiments.history",
        "cluster._experiments.checkers",
        "cluster._course.labs",
        "cluster.labs",
        "cluster._base.units",
        *TALK,
    ),
    "cluster._library": (
        "cluster._own_hosts",
        "cluster._kubernetes.apiserver.audit.policy",
        "cluster._course.labs.hosts.folders",
        *LIBRARY,
    ),
    "cluster._library.simulation.server": ("cluster._library", "cluster._kubernetes.apiserver", *LIBRARY),
    "cluster._library.explanation.replay": ("cluster._library", "cluster._kubernetes.apiserver.registry", *LIBRARY),
    "cluster._library.real_hunt": ("cluster._library", "cluster._experiments.campaign", *LIBRARY),
    **dict.fromkeys(
        (f"cluster._library.experiments.{name}" for name in ("sweeps", "sweep_file", "sweep_folder", "sweep_rows")),
        ("cluster._library", "cluster._experiments.campaign", *LIBRARY),
    ),
    "cluster._entrances.python": ("cluster._library", "cluster._survive", *LIBRARY),
    "cluster._survive.phrases": (),
    "cluster._survive.refusals": SURVIVE_VALUES,
    "cluster._survive.application": (*SURVIVE_VALUES, "cluster._containers.images.entry_point"),
    "cluster._survive.sources": (
        *up_to("application"),
        "cluster._base.listing",
        "cluster._base.prefixes",
        "cluster._base.program",
        *READS_MANIFESTS,
    ),
    "cluster._survive.sources.running_cluster": (*up_to("sources"), *RUNS_CLUSTERS),
    "cluster._survive.trials": up_to("sources"),
    **{f"cluster._survive.trials.{name}": (*up_to("trials"), *RUNS_CLUSTERS) for name in TRIAL_SHELLS},
    "cluster._survive.causes": up_to("trials"),
    "cluster._survive.patches": up_to("causes"),
    "cluster._survive.patches.chart_files": (*up_to("patches"), *READS_MANIFESTS),
    "cluster._survive.report": up_to("patches"),
    "cluster._survive.report.sentences": (*up_to("patches"), *REPORT_VALUES),
    "cluster._survive.report.formats": (*up_to("patches"), *REPORT_VALUES),
    "cluster._survive.cuts": up_to("report"),
    "cluster._survive.command": (*up_to("cuts"), *RUNS_CLUSTERS),
    "cluster._entrances.testing": (
        "cluster._entrances.python",
        "cluster._library",
        "cluster._kubernetes.apiserver.registry.reads.INITIAL_END",
        "cluster._kubernetes.apiserver.rest.serialization.protobuf",
        "cluster.testing",
        *LIBRARY,
    ),
    "cluster.testing": ("cluster._library", "cluster._entrances.python", "cluster._entrances.testing", *LIBRARY),
    "cluster.testing.plugin": ("capstan._pytest_plugin",),
    "capstan": (
        "cluster._base.windows",
        "cluster._library",
        "cluster._entrances.python",
        "cluster._own_hosts",
        "cluster._survive",
        "cluster.testing",
        *LIBRARY,
    ),
    "cluster._legacy": (),
    "cluster._legacy.adapters": ("cluster", "store", "nodes", "bench", *APART),
    "cluster._entrances.gym": (
        "store.client",
        "cluster._library",
        "cluster._base.durable",
        "cluster._experiments.scenario",
        "cluster._base.documents",
        "cluster._experiments.execution",
        "cluster._kubernetes.topology",
        *REACH,
    ),
    "cluster._experiments.failures": (
        "cluster._experiments.execution",
        "cluster._experiments.report",
        "cluster._kubernetes.topology",
        *REACH,
    ),
    "cluster._course.labs": (
        "cluster.labs",
        "cluster._experiments.checkers",
        "cluster._kubernetes.controllers",
        "cluster.controllers",
        "cluster._base.documents",
        "cluster._experiments.history",
        "cluster._experiments.report",
        "store.duties",
        "store.raft",
        *REACH,
    ),
    "cluster._course.labs.scenarios": (
        "cluster._course.labs",
        "cluster._base.documents",
        *(f"cluster._experiments.{name}" for name in "campaign checkers execution history hunt report".split()),
        "cluster._experiments.scenario",
        "cluster._experiments.search",
        "cluster._own_hosts.watchdog",
        *GROUND,
    ),
    "cluster._course.labs.hosts": (
        "cluster._course.labs",
        "cluster.labs",
        "cluster._kubernetes.controllers",
        "cluster.controllers",
        "cluster._kubernetes.scheduler",
        "store",
        *REACH,
    ),
    "cluster._entrances.cli": ("store", "cluster", "bench", "capstan", *APART),
    "cluster._entrances.browser": ("cluster._library", "cluster._entrances.ui", "cluster._entrances.cli", *LIBRARY),
    "cluster._entrances.browser.blocked_hosts": ("cluster._own_hosts.stacks", "cluster._world.sim.owner"),
    "cluster._entrances.browser.lesson_secrets": LIBRARY,
    "cluster._entrances.browser.lesson_packing": (
        "cluster._entrances.browser.lesson_secrets",
        *("cluster._entrances.browser.lessons", "cluster._library", "cluster._own_hosts.loading"),
        *LIBRARY,
    ),
    "cluster._entrances.ui": ("cluster._library", "cluster._entrances.gym", "cluster._survive", *LIBRARY),
    "store": TALK,
    "nodes._kubelet.runtime_health": ("nodes._kubelet", "cluster._base.units", *REACH),
    "nodes._kubelet": ("nodes._network", "nodes._runtime", "cluster._containers.simulated", *REACH),
    "nodes._kubelet.https": (
        "nodes._kubelet",
        "nodes._runtime.interface",
        *(f"cluster._kubernetes.apiserver.auth.{name}" for name in ("attributes", "authentication")),
        *REACH,
    ),
    "nodes._runtime": (
        "nodes._network",
        "nodes._addons.dns",
        "nodes._addons.ingress",
        "cluster._containers.simulated",
        "cluster._containers.images",
        *REACH,
    ),
    "nodes._proxy": ("nodes._network", "nodes.proxy", *REACH),
    "nodes._proxy.component": ("nodes._proxy", "nodes.proxy", "cluster._legacy.adapters.proxy_forward", *REACH),
    "nodes._proxy.lab": ("nodes._proxy", "nodes.proxy", "cluster._course.labs.hosts", *REACH),
    "nodes._proxy.lab_balancer": ("nodes._proxy", "nodes.proxy", "cluster._course.labs.hosts", *REACH),
    "nodes._network.datapath": ("nodes._network", "nodes._proxy", "nodes.proxy", *REACH),
    "nodes._addons.dns": ("nodes._network", *REACH),
    "nodes._addons.ingress": (
        "nodes._network",
        "nodes._addons.dns",
        "nodes._proxy",
        "nodes.proxy",
        "cluster._kubernetes.addons",
        "cluster._kubernetes.pki",
        "cluster._base.units",
        *REACH,
    ),
    "nodes._network": ("cluster._world.proc.network.ports", *GROUND),
    "nodes": REACH,
}

REAL = (
    "os",
    "time",
    "socket",
    "subprocess",
    "signal",
    "threading",
    "zmq",
    "uvloop",
    "ctypes",
    "multiprocessing",
    "selectors",
    "ssl",
    "aiohttp",
    "fcntl",
    "secrets",
    "shutil",
    "tempfile",
)
REAL_BY_NATURE = (
    "cluster/_base/expendable_thread.py",
    "cluster/_base/lifeline.py",
    "cluster/_own_hosts/watchdog.py",
    "cluster/_world/proc/",
    "capstan/",
    "cluster/_library/",
    "cluster/_survive/command/",
    "cluster/_survive/sources/",
    *(f"cluster/_survive/trials/{name}.py" for name in TRIAL_SHELLS if name != "serialization"),
    *(f"cluster/_survive/patches/{name}.py" for name in ("drafts", "chart_files", "mend_declared", "mend_overlay")),
    "cluster/_legacy/adapters/",
    "cluster/_base/spool.py",
    "cluster/_kubernetes/upstream/process.py",
    "cluster/_entrances/browser/",
    "cluster/_entrances/cli/",
    "cluster/_base/overwriting.py",
    "cluster/_base/state_folder.py",
    "cluster/_base/state_search.py",
    "cluster/_experiments/campaign/",
    "cluster/_base/compiled/",
    "cluster/_base/durable.py",
    "cluster/_base/trees.py",
    "cluster/_base/libraries.py",  # asks which libraries are installed
    "cluster/_experiments/execution/source.py",  # reads the installed source
    "cluster/_base/program.py",  # asks PATH how the program is called
    "cluster/_experiments/execution/crash_states/",
    "cluster/_experiments/execution/function_server.py",
    "cluster/_experiments/execution/helm.py",
    "cluster/_base/inputs.py",
    "cluster/_experiments/scenario/program_files.py",
    "cluster/_experiments/execution/kept_command.py",
    "cluster/_experiments/execution/memory_function.py",
    "cluster/_experiments/execution/user_function.py",
    "cluster/_experiments/execution/user_program.py",
    "cluster/_experiments/execution/workloads/clients/",
    "cluster/_experiments/execution/workloads/http_connections.py",
    "cluster/_experiments/execution/workloads/http_real.py",
    "cluster/_experiments/execution/workloads/own_process.py",
    "cluster/_experiments/execution/workloads/secret_headers.py",
    "cluster/_entrances/gym/state.py",
    "cluster/_course/maelstrom/",
    "cluster/_entrances/testing/",
    *(f"cluster/_entrances/ui/{name}.py" for name in ("earlier_states", "guards", "live", "runs", "server")),
    "cluster/_containers/images/credentials.py",
    "cluster/_containers/images/layer.py",
    "cluster/_containers/images/layer_build.py",
    "cluster/_containers/images/layer_store.py",
    "cluster/_containers/images/tree_copy.py",
    "cluster/_containers/images/leftovers.py",
    "cluster/_containers/images/load.py",
    "cluster/_containers/images/prune.py",
    "cluster/_containers/images/remote.py",
    "cluster/_containers/images/transport.py",
    "cluster/_containers/images/stack.py",
    "cluster/_containers/images/build.py",
    "cluster/_containers/images/builder.py",
    "cluster/_containers/images/registry.py",
    "cluster/_course/labs/handins/tree.py",
    "cluster/_course/labs/handout.py",
    "cluster/_course/labs/process/",
    "cluster/_kubernetes/pki/certificate_store.py",
    "cluster/_kubernetes/balancer/",
    "cluster/_kubernetes/apiserver/outbound/transport.py",
    "cluster/_kubernetes/apiserver/rest/http2/connection.py",
    "cluster/_kubernetes/apiserver/rest/simple_connection.py",
    "cluster/_kubernetes/apiserver/rest/response_writers.py",
    "cluster/_kubernetes/apiserver/rest/server.py",
    "nodes/_addons/dns/api_watch.py",
    "nodes/_addons/dns/server.py",
    "nodes/_addons/ingress/faithful_http.py",
    "nodes/_addons/ingress/certificates.py",
    "nodes/_addons/ingress/controller.py",
    "nodes/_addons/ingress/forward.py",
    "nodes/_kubelet/https/listener.py",
    "nodes/_runtime/",
    "nodes/_network/datapath/",
    "store/engines/etcd/channel.py",  # sockets of a real etcd's: for the proc world only
    "store/engines/etcd/transport.py",
)
EFFECTS = ("asyncio", "msgpack", "logging", "uuid")
"""What a shell may use besides, and a pure module may not."""
CLOCKS = ("datetime.datetime.now", "datetime.datetime.utcnow", "datetime.datetime.today", "datetime.date.today")
SHELLS_BY_FOLDER = {
    "cluster/_course/labs/scenarios": "mounting",
    "cluster/_course/labs/shells": "long_run memory",
    "cluster/_kubernetes/upstream": "hosts",
    "cluster/_kubernetes/addons": "install",
    "cluster/_kubernetes/apiserver": (
        "bookmarks capacity start_limits "
        "deadlines bootstrap bus call component endpoint_reconciler fault_injection offload pipeline rotation turnstile"
    ),
    "cluster/_kubernetes/apiserver/admission": "controller quota_accessor",
    "cluster/_kubernetes/apiserver/apiextensions": "converter converting_watch crd_controller",
    "cluster/_kubernetes/apiserver/aggregation": "aggregator",
    "cluster/_kubernetes/apiserver/rest/forwarding": "request",
    "cluster/_kubernetes/apiserver/audit": "log",
    "cluster/_kubernetes/apiserver/auth": "authenticator bootstrap_roles",
    "cluster/_kubernetes/apiserver/registry": "all_kinds computed_kinds custom_metrics event_bundles metrics_api reads",
    "cluster/_kubernetes/apiserver/rest": "handlers over_bus request_metrics webhook_client",
    "cluster/_kubernetes/apiserver/rest/streaming": "exec logs port_forward watch",
    "cluster/_kubernetes/apiserver/storage": "cacher coalesced_read connection encryption health member_monitor "
    "slow_member",
    "cluster/_own_hosts": "api component face guard host_logging inbox limits rules showing store workload_calls",
    "cluster/_kubernetes/client": "client election events informer rate_limits reflector",
    "cluster/_kubernetes/controllers": "manager plan_executor",
    "cluster/_kubernetes/controllers/federation": "manager probe runner watches",
    "cluster/_kubernetes/controllers/cloud": "manager",
    "cluster/_experiments/execution": "answers container_logs federation injector membership pod_answers cluster_setup "
    "pod_clients chosen_requests "
    "cluster_hosts conditions context cordons final_state followed_object host_names known_secrets observer register "
    "runner timeline timer_phases await_tracker named_faults host_notes rule_watch",
    "cluster/_experiments/execution/cap": "clients experiment pacelc",
    "cluster/_experiments/execution/nemesis": (
        "calls store clock containers disk evictions machine node_stress nodes objects power process workers"
    ),
    "cluster/_experiments/execution/nemesis/ambush": "action elections logs members reads scene",
    "cluster/_experiments/execution/inspection": "inspector member recovery",
    "cluster/_experiments/execution/workloads": "command computed mixed own own_calls own_final own_program generator "
    "past client services lock objects runner watch",
    "cluster/_experiments/failures": "trial",
    "cluster/_entrances/gym": "health",
    "cluster/_entrances/python": "handle federation_handle",
    "cluster/_course/labs/hosts": "lease seam",
    "cluster/_kubernetes/scheduler": "binding component volume_binding",
    "cluster/_entrances/ui": "requests connection link_messages operations strikes watches clients stream",
    "cluster/_survive/trials": "serialization",
    "cluster/_world": "interface refusals routine rpc rpc_batching stream wire",
    "cluster/_world/cpu": "machine",
    "cluster/_world/held_faults": "service",
    "cluster/_world/sim": "disk loop routine task world",
    "nodes/_cloud": "component",
    "nodes/_kubelet": (
        "component container_lifecycle context node_disks nodeagent pod_metrics pod_volumes pods podworker "
        "port_forward pod_timers prober recovery resize status_manager checkpoints node_lease runtime_health shutdown"
    ),
    "nodes/_kubelet/static_pods": "logs mirrors program",
    "nodes/_kubelet/eviction": "manager",
    "nodes/_kubelet/https": "pages",
    "nodes/_proxy": "lab_balancer component health packed programmer",
    "store": "member",
    "store/_raftos": "member node package",
    "store/_slow_disk": "delays",
    "store/client": "admin router",
    "store/engines/etcd": "client compaction router watch",
    "store/engines/eventual": "member replication service",
    "store/engines/raftos": "files loader member service",
    "store/server": "admin_service kv_service maintenance snapshotter trace watch_service",
    "store/snapshot": "files",
}
SHELLS = [f"{folder}/{name}.py" for folder, names in SHELLS_BY_FOLDER.items() for name in names.split()]
"""Every module is pure unless it is listed here or in REAL_BY_NATURE. A shell does what a pure core returns."""
PROGRAMS = (
    "cluster/_base/compiled/build.py",
    "cluster/_base/compiled/wheel.py",
    "cluster/_course/labs/process/guards.py",
    "cluster/_experiments/campaign/worker.py",
    "cluster/_experiments/execution/user_function.py",
    "cluster/_experiments/execution/workloads/clients/",
    "cluster/_world/proc/sandbox/launch.py",
    "cluster/_world/proc/supervisor/fork_server.py",
    "cluster/_world/proc/transport/network_state.py",  # ends a host's process whose supervisor is gone
    "nodes/_addons/dns/",
    "nodes/_addons/ingress/",
    "nodes/_runtime/programs/",
)
"""These run as processes of their own or in pods, so their output and their exit status are their own too."""
PARSE_OPTIONS = ("cluster/_library/spec/options.py", "cluster/_library/spec/option_names.py")
PRINTS_NOTICES = "cluster/_library/notices.py"
"""The fixture takes the words of `up`, and the Python API warns on standard error."""
TERMINAL = ("click", "sys.exit", "sys.stdout", "sys.stderr", "sys.__stdout__", "sys.__stderr__")
COMMAND_LINE = ("cluster/_entrances/cli/", "cluster/_entrances/browser/prompt.py")
REAL_PROCESSES = ("proc", "kubectl", "clients", "differential", "fidelity", "newer")
"""Folders of tests that need real processes. `newer` has the tests that `make conformance` runs against a cluster."""
DRAWERS = ("utils", "common", "helpers", "types", "misc")


class Module:
    """What the tests ask about a file, from one walk through its text."""

    def __init__(self, where, text):
        self.where, self.text = where, text
        tree = ast.parse(text)
        self.docstring = ast.get_docstring(tree)
        self.name = where.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        self.package = where.rpartition("/")[0].replace("/", ".")
        self.imports, self.functions, self.intricate = [], [], []
        bound, attributes, calls = {"__import__": "importlib.import_module"}, [], []
        for node in walk(tree):
            kind = type(node)
            if kind is ast.Attribute:
                attributes.append(node)
            elif kind is ast.Call:
                if node.args and type(node.args[0]) is ast.Constant and type(node.args[0].value) is str:
                    calls.append(node)
            elif kind is ast.Import:
                for alias in node.names:
                    self.imports.append((alias.name, node.lineno))
                    top = alias.name.partition(".")[0]
                    bound[alias.asname or top] = alias.name if alias.asname else top
            elif kind is ast.ImportFrom:
                origin = resolve_name("." * node.level + (node.module or ""), self.package)
                for alias in node.names:
                    self.imports.append((f"{origin}.{alias.name}", node.lineno))
                    bound[alias.asname or alias.name] = f"{origin}.{alias.name}"
            elif kind is ast.FunctionDef or kind is ast.AsyncFunctionDef:
                self.functions.append((node.name, node.lineno, node.end_lineno - node.lineno + 1))
                if paths_through(node) > MAX_PATHS:
                    self.intricate.append(f"{where} {node.name}")
        for call in calls:
            if dotted(call.func, bound) == "importlib.import_module":
                self.imports.append((resolve_name(call.args[0].value, self.package), call.lineno))
        self.uses = self.imports + [(name, node.lineno) for node in attributes if (name := dotted(node, bound))]
        """Imports, and attributes of what was imported, by their full names: `datetime.datetime.now`."""


def walk(tree):
    """Lists the nodes that have children, which is much faster than ast.walk."""
    nodes = [tree]
    for node in nodes:
        for value in node.__dict__.values():
            if type(value) is list:
                nodes += [child for child in value if type(child) in BRANCHES]
            elif type(value) in BRANCHES:
                nodes.append(value)
    return nodes


def paths_through(function):
    """The cyclomatic complexity: one, and one more for each branch, loop, handler, case, `and` and `or`."""
    count = 1
    for node in walk(function):
        kind = type(node)
        if kind is ast.BoolOp:
            count += len(node.values) - 1
        elif kind is ast.comprehension:
            count += 1 + len(node.ifs)
        else:
            count += kind in DECISIONS
    return count


def dotted(node, bound):
    """The full name of `a.b.c` if `a` was imported, or else None."""
    if type(node) is ast.Attribute:
        owner = dotted(node.value, bound)
        return owner and f"{owner}.{node.attr}"
    return bound.get(node.id) if type(node) is ast.Name else None


def read(*folders):
    paths = sorted(path for folder in folders for path in (ROOT / folder).rglob("*.py"))
    return [Module(path.relative_to(ROOT).as_posix(), path.read_text()) for path in paths]


@pytest.fixture(scope="module")
def modules():
    return read(*OURS)


def planted(where, line):
    """The file as it would be with one more line."""
    return Module(where, f"{(ROOT / where).read_text()}\n{line}\n")


def within(name, packages):
    return any(name == p or name.startswith(p + ".") for p in packages)


def is_allowed(name, allowed):
    apart = [each for each in APART if within(name, (each,))]
    return within(name, [each for each in allowed if not apart or within(each, apart)])


def layer_faults(module):
    rule = max((p for p in MAY_IMPORT if within(module.name, (p,))), key=len, default="")
    if module.name in ("cluster", "store", "nodes"):
        rule, allowed = module.name, ("cluster._legacy.finder", "cluster._base.compiled", "cluster._base.windows")
    elif module.name in WINGS and module.name not in MAY_IMPORT:
        rule, allowed = module.name, ()
    elif rule:
        allowed = (rule, *MAY_IMPORT[rule])
    else:
        return [f"{module.name} has no row in MAY_IMPORT"]
    # After a bare `import cluster`, only the attributes tell which part is used.
    bare = any(name in OURS for name, _ in module.imports)
    return [
        f"{module.where}:{line}: {module.name} -> {name}, which the row {rule!r} of MAY_IMPORT forbids"
        for name, line in (module.uses if bare else module.imports)
        if within(name, (*OURS, "bench", "launch", "tests")) and not is_allowed(name, allowed)
        if name not in OURS and not name.endswith("__")
    ]


def cli_imports(module):
    if within(module.name, ("cluster._entrances.cli", "cluster._entrances.browser.prompt", "cluster._legacy")):
        return []
    return [
        f"{module.where}:{line} uses {name}" for name, line in module.uses if within(name, ("cluster._entrances.cli",))
    ]


def private_imports(module):
    """Where the module takes another module's `_name`. Only what lies directly in a top package is exempt: a wing."""
    return [
        f"{module.where}:{line} uses {name}"
        for name, line in module.imports
        if within(name, (*OURS, "bench")) and any(re.match("_[^_]", part) for part in name.split(".")[2:])
    ]


def in_circles(modules):
    """The modules that import themselves by way of others, also inside functions or for type checkers only."""
    by_name = {module.name: module for module in modules}
    edges = {}
    for name, module in by_name.items():
        origins = {used if used in by_name else used.rpartition(".")[0] for used, _ in module.imports}
        edges[name] = (origins & by_name.keys()) - {name}
    found = set()
    while True:
        try:
            TopologicalSorter(edges).prepare()
            return found
        except CycleError as error:
            circle = set(error.args[1])
        # The circle becomes one module, so that the next round finds the circles that pass through it.
        found |= circle
        whole = min(circle)
        edges[whole] = set().union(*(edges.pop(name) for name in circle)) - circle
        edges = {name: (used - circle) | {whole} if used & circle else used for name, used in edges.items()}


def wings_in_circles(modules):
    """Some wings that import themselves by way of others. Only `_legacy` may, since every old path leads through it."""
    edges = {wing: set() for wing in WINGS if wing != "cluster._legacy"}
    for module in modules:
        if (own := wing_of(module.name)) in edges:
            edges[own] |= {wing_of(name) for name, _ in module.imports} & edges.keys() - {own}
    try:
        TopologicalSorter(edges).prepare()
    except CycleError as error:
        return set(error.args[1])
    return set()


def wing_of(name):
    return ".".join(name.split(".")[:2])


def misplaced(paths):
    """The files with an underscore below the top, and those that lie outside the wings without being promised."""
    wrong = []
    for path in paths:
        top, first, *rest = path.removesuffix(".py").split("/")
        name = ".".join([top, first, *rest]).removesuffix(".__init__")
        is_outside = top in ("cluster", "nodes") and name != top and not within(name, WINGS) and name not in STAYING
        if is_outside or any(re.match("_[^_]", part) for part in rest):
            wrong.append(path)
    return wrong


def real_uses(module):
    """Where the module reaches the machine: its files, sockets, processes, clock or unseeded random numbers."""
    return [
        f"{module.where}:{line} uses {name}"
        for name, line in module.uses
        if name.partition(".")[0] in REAL or name in CLOCKS or is_unseeded(name)
    ]


def is_unseeded(name):
    return name.startswith("random.") and not within(name, ("random.Random",))


def effects(module):
    return [f"{module.where}:{line} uses {name}" for name, line in module.imports if name.partition(".")[0] in EFFECTS]


def purity_faults(module):
    if module.where.startswith(REAL_BY_NATURE):
        return []
    return real_uses(module) + ([] if module.where in SHELLS else effects(module))


def stale(exceptions, uses, modules):
    """The exceptions below which no module needs one."""
    return [e for e in exceptions if not any(uses(module) for module in modules if module.where.startswith(e))]


def terminal_uses(module):
    """Where the module prints, parses options or exits. A flush, as before a fork, writes nothing of its own."""
    flushed = {(name.removesuffix(".flush"), line) for name, line in module.uses if name.endswith(".flush")}
    found = [
        (line, f"uses {name}")
        for name, line in module.uses
        if within(name, TERMINAL) and (name.removesuffix(".flush"), line) not in flushed
    ]
    for node in walk(ast.parse(module.text)) if re.search(r"\b(print|SystemExit)\b", module.text) else ():
        if any(type(child) is ast.Name and child.id == "print" for child in ast.iter_child_nodes(node)):
            found.append((getattr(node, "lineno", 0), "prints"))
        elif type(node) is ast.Raise and node.exc and ast.unparse(node.exc).startswith("SystemExit"):
            found.append((node.lineno, "exits"))
    return [f"{module.where}:{line} {what}" for line, what in found]


def test_layers(modules):
    wrong = [fault for module in modules for fault in layer_faults(module)]
    assert not wrong, "\n".join(wrong)


def test_no_module_imports_a_private_name(modules):
    launcher = Module("launch.py", (ROOT / "launch.py").read_text())
    wrong = [use for module in [*modules, *read("bench"), launcher] for use in private_imports(module)]
    assert not wrong, "\n".join(wrong)
    for line in ("from cluster._base.config import _parse", "def late():\n    from store.member import _x as x"):
        assert private_imports(planted("store/codec.py", line))


def test_code_lies_in_the_wings_and_is_plain_below_them(modules):
    assert misplaced(module.where for module in modules + read("bench")) == []
    wrong = ["cluster/new.py", "cluster/_new/x.py", "nodes/proxy/new.py", "cluster/_base/_new.py", "store/raft/_new.py"]
    assert misplaced([*wrong, "cluster/_base/new.py"]) == wrong


def test_modules_do_not_import_each_other_in_a_circle(modules):
    assert in_circles(modules) == IN_CIRCLES
    late = planted("cluster/_base/errors.py", "def late():\n    from cluster._base.units import x")
    assert in_circles([*modules, late]) - IN_CIRCLES == {"cluster._base.errors", "cluster._base.units"}


def test_wings_do_not_import_each_other(modules):
    assert wings_in_circles(modules) == set()
    late = planted("cluster/_library/notices.py", "def late():\n    from cluster._survive.phrases import x")
    assert wings_in_circles([*modules, late]) == {"cluster._library", "cluster._survive"}


def test_only_the_launcher_imports_the_command_line(modules):
    wrong = [use for module in modules + read("bench") for use in cli_imports(module)]
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize(
    "line",
    [
        "from cluster._entrances import cli",
        "from cluster._entrances import ui, cli as commands",
        "from cluster._entrances.cli.main import main",
        "import cluster._entrances.cli as x",
        "import cluster; cluster._entrances.cli.main",
        "def late():\n    from cluster._entrances import cli",
        "import importlib; importlib.import_module('cluster._entrances.cli')",
        "from importlib import import_module as load; load('cluster._entrances.cli.main')",
        "__import__('cluster._entrances.cli')",
    ],
)
@pytest.mark.parametrize("where", ["store/raft/log.py", "store/__init__.py", "cluster/_entrances/ui/explain.py"])
def test_a_planted_import_of_the_command_line_is_found(where, line):
    assert layer_faults(planted(where, line))
    assert cli_imports(planted(where, line))


@pytest.mark.parametrize(
    ("where", "line"),
    [
        ("cluster/_kubernetes/controllers/statefulset.py", "from ..._entrances import cli"),
        ("cluster/_kubernetes/controllers/statefulset.py", "from ..._entrances.cli.main import main"),
        ("cluster/_kubernetes/controllers/__init__.py", "from ..._entrances import cli"),
        ("cluster/_base/units.py", "from .._entrances import cli"),
        ("cluster/_base/units.py", "import importlib; importlib.import_module('.._entrances', __package__)"),
        ("cluster/_entrances/ui/explain.py", "from cluster import testing"),
        ("cluster/_entrances/testing/__init__.py", "from cluster._entrances import ui"),
        ("cluster/_kubernetes/scheduler/cycle.py", "from nodes import _kubelet"),
        ("cluster/_kubernetes/scheduler/cycle.py", "from cluster.errors import UsageError"),
        ("cluster/_kubernetes/__init__.py", "from cluster._kubernetes import api"),
        ("cluster/_world/host.py", "from cluster._world import rpc"),
        ("nodes/_kubelet/pods.py", "from nodes._network.datapath import relay"),
        ("nodes/_runtime/simulated.py", "from nodes._kubelet import checkpoints"),
        ("store/raft/log.py", "import bench"),
        *((f"cluster/_survive/{stage}/__init__.py", f"from .. import {later}") for stage, later in pairwise(STAGES)),
        ("cluster/_survive/trials/pool_executor.py", "from cluster._survive import causes"),
        ("cluster/_survive/trials/harm.py", "from cluster._experiments import execution"),
        ("cluster/_survive/causes/diagnosis.py", "from cluster._experiments import campaign"),
        ("cluster/_survive/report/formats/page.py", "from cluster._survive.report import sentences"),
        ("cluster/_survive/report/sentences/verdict.py", "from cluster._survive.report import formats"),
        ("cluster/_survive/report/gate.py", "from cluster._library import connection"),
        ("cluster/_experiments/execution/nemesis/ambush/__init__.py", "from cluster._survive import trials"),
        ("cluster/_library/experiments/runs.py", "from cluster._survive import trials"),
    ],
)
def test_a_planted_import_of_a_higher_layer_is_found(where, line):
    assert layer_faults(planted(where, line))


def test_the_library_leaves_the_terminal_to_the_command_line(modules):
    exceptions = (*PROGRAMS, *PARSE_OPTIONS, PRINTS_NOTICES)
    library = [module for module in modules if not module.where.startswith((*COMMAND_LINE, *exceptions))]
    wrong = [use for module in library for use in terminal_uses(module)]
    assert not wrong, "\n".join(wrong)
    assert stale(exceptions, terminal_uses, modules) == []
    uses = [use for module in modules if module.where in PARSE_OPTIONS for use in terminal_uses(module)]
    assert uses
    assert [use for use in uses if " uses click" not in use or "echo" in use] == []
    for line in (
        "import click",
        "from click import echo",
        "print('done')",
        "say = print",
        "import sys; sys.exit(1)",
        "import sys; sys.stderr.write('done')",
        "from sys import stdout",
        "raise SystemExit(2)",
    ):
        assert terminal_uses(planted("cluster/_base/units.py", line)), line
    assert not terminal_uses(planted("cluster/_base/units.py", "import sys; sys.stdout.flush()"))


def test_every_module_is_pure_unless_it_is_listed(modules):
    wrong = [fault for module in modules for fault in purity_faults(module)]
    assert not wrong, "\n".join(wrong)


def test_every_exception_to_purity_is_needed(modules):
    assert stale(SHELLS, effects, modules) == []
    assert [shell for shell in SHELLS if shell.startswith(REAL_BY_NATURE)] == []
    # These two start and stop real clusters, even if they leave every call of the system to lower layers.
    assert set(stale(REAL_BY_NATURE, real_uses, modules)) <= {"capstan/", "cluster/_library/"}
    assert stale(("store/raft/log.py", "gone.py"), effects, modules) == ["store/raft/log.py", "gone.py"]


@pytest.mark.parametrize(
    "line",
    [
        "from datetime import datetime; datetime.now()",
        "from datetime import datetime as moment; clock = moment.utcnow",
        "import datetime; datetime.datetime.now()",
        "from datetime import date; date.today()",
        "from random import choice",
        "import random as r; r.random()",
        "from random import SystemRandom",
        "from time import monotonic",
        "def late():\n    import os",
        "import importlib; importlib.import_module('socket')",
        "import asyncio",
        "from uuid import uuid4",
    ],
)
def test_a_planted_impurity_is_found(line):
    assert purity_faults(planted("cluster/_kubernetes/controllers/statefulset.py", line))


def test_a_shell_may_wait_but_not_read_the_wall_clock():
    assert not purity_faults(planted("store/member.py", "import asyncio; from random import Random; Random(1)"))
    assert purity_faults(planted("store/member.py", "from datetime import datetime; datetime.now()"))


def test_sizes(modules):
    wrong = []
    for module in modules:
        lines = module.text.count("\n")
        if lines > MAX_FILE:
            wrong.append(f"{module.where} has {lines} lines")
        wrong += [f"{module.where}:{at} {name} has {n} lines" for name, at, n in module.functions if n > MAX_FUNCTION]
    assert not wrong, "\n".join(wrong)


def test_no_new_function_has_too_many_paths(modules):
    known = set((ROOT / "tests" / "intricate.txt").read_text().splitlines())
    found = {function for module in modules for function in module.intricate}
    assert found - known == set(), "split these functions"
    assert known - found == set(), "take these out of tests/intricate.txt"
    for terms, expected in ((MAX_PATHS, []), (MAX_PATHS + 1, ["cluster/_base/backoff.py new"])):
        line = "def new(a): return " + " or ".join(["a"] * terms)
        assert planted("cluster/_base/backoff.py", line).intricate == expected


def test_every_module_says_its_job(modules):
    assert [module.where for module in modules if not module.docstring] == []
    assert [module.where for module in modules if module.name.rpartition(".")[2] in DRAWERS] == []


def test_tests_without_real_processes_do_not_sleep_on_the_wall_clock():
    for path in sorted((ROOT / "tests").rglob("*.py")):
        if set(REAL_PROCESSES) & set(path.relative_to(ROOT / "tests").parts) or path == Path(__file__):
            continue
        text = path.read_text()
        for node in ast.walk(ast.parse(text)) if "sleep" in text else ():
            if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
                assert (node.value.id, node.attr) != ("time", "sleep"), f"{path.relative_to(ROOT)}:{node.lineno} sleeps"


KNOW_ACTIONS = (
    "cluster._experiments.scenario",
    "cluster._experiments.execution.nemesis",
    "cluster._experiments.history.fault_table",
    "cluster._experiments.execution.entries",
    "cluster._legacy",
)
"""These define the actions, or read and write the files that name them."""
WRITE_ENTRIES = (
    "cluster._course.maelstrom.nemesis",
    "cluster._entrances.ui.clicks",
    "cluster._entrances.ui.draft",
    "cluster._experiments.campaign.pinned_timeline",
    "cluster._experiments.execution.entries",
    "cluster._experiments.hunt.clusters",
    "cluster._experiments.hunt.durability_faults",
    "cluster._experiments.hunt.federations",
    "cluster._experiments.hunt.pod_faults",
)
"""These support only some actions, as buttons for example, and read entries before anything is injected."""
OTHER_ACTIONS = ("cluster._entrances.cli.kubectl.workloads",)
"""The actions of `kubectl rollout` have the names of faults."""


def compared_actions(module):
    """Yields the lines on which an action is compared with the name of a fault, or looked up among such names."""
    faults = {name for name, action in ACTIONS.items() if action.is_fault}
    tree = ast.parse(module.text)

    def names_faults(node):
        parts = [constants.get(each.id, each) if isinstance(each, ast.Name) else each for each in ast.walk(node)]
        return any(isinstance(each, ast.Constant) and each.value in faults for part in parts for each in ast.walk(part))

    def is_action(node):
        name = getattr(node, "attr", None) or getattr(node, "id", None)
        return name in ("action", "actions")

    constants = {}
    for node in tree.body:
        for target in getattr(node, "targets", [getattr(node, "target", None)]):
            if isinstance(target, ast.Name) and getattr(node, "value", None) is not None:
                constants[target.id] = node.value
    for node in ast.walk(tree):
        if isinstance(node, ast.Compare):
            action, others = [node.left, *node.comparators], [node.left, *node.comparators]
        elif isinstance(node, ast.Subscript):
            action, others = [node.slice], [node.value]
        elif isinstance(node, ast.Call) and getattr(node.func, "attr", None) == "get":
            action, others = node.args[:1], [node.func.value]
        elif isinstance(node, ast.Match):
            action, others = [node.subject], [case.pattern for case in node.cases]
        else:
            continue
        if any(map(is_action, action)) and any(map(names_faults, others)):
            yield node.lineno


def test_no_code_knows_a_fault_by_its_name(modules):
    excused = (*KNOW_ACTIONS, *WRITE_ENTRIES, *OTHER_ACTIONS)
    judged = [m for m in modules if within(m.name, WINGS[4:9]) and not within(m.name, excused)]
    assert [f"{m.where}:{line}" for m in judged if "action" in m.text for line in compared_actions(m)] == []


@pytest.mark.parametrize(
    "line",
    [
        "x = fault.action == 'kill'",
        "x = action in ('kill', 'pause')",
        "STOPS = ('kill', 'pause')\nx = fault.action in STOPS",
        "WORDS = {'poweroff': 'off'}\nx = WORDS.get(fault.action)",
        "match fault.action:\n    case 'drain': pass",
    ],
)
def test_a_planted_name_of_a_fault_is_found(line):
    assert list(compared_actions(planted("cluster/_experiments/checkers/failover.py", line)))
