"""The layers, the purity and the sizes that docs/architecture.md promises, read from the source itself."""

import ast
import re
import sys
from importlib.util import resolve_name
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
OURS = ("cluster", "store", "nodes", "capstan")
LEAVES = (ast.Name, ast.Constant, ast.expr_context, ast.operator, ast.cmpop, ast.alias)
BRANCHES = {
    c for c in vars(ast).values() if isinstance(c, type) and issubclass(c, ast.AST) and not issubclass(c, LEAVES)
}

MAX_FILE, MAX_FUNCTION = 800, 100
"""Lines. Only the absurd is refused: a file has one job, and is split when it has two."""

GROUND = (
    "cluster._cluster_names",
    "cluster._formats",
    "cluster._name_ranges",
    "cluster._spool",
    "cluster._state_folder",
    "cluster.world._member_host",
    "cluster.backoff",
    "cluster.errors",
    "cluster.program",
    "cluster.config",
    "cluster.addresses",
    "cluster.framing",
    "cluster.wire",
    "cluster.world.host",
    "cluster.world._container_rules",
    "cluster.world._protocol_rules",
    "cluster.world.api_faults",
    "cluster.world.disk_faults",
    "cluster.world.faults",
    "cluster.world.journal",
    "cluster.world.journal_text",
    "cluster.world.ruleset",
    "cluster.world.interface",
)
TALK = ("cluster.rpc", "cluster.rpc_batching", "cluster.stream", "cluster.world", *GROUND)
API = ("cluster.api",)
REACH = ("cluster.client", *API, *TALK)
LIBRARY = (
    "store",
    "cluster._hunt",
    "cluster.addons",
    "cluster.checkers",
    "cluster.compiled",
    "cluster.documents",
    "cluster.durable",
    "cluster.experiments",
    "cluster.history",
    "cluster.images",
    "cluster.pki",
    "cluster.report",
    "cluster.scenario",
    "cluster.topology",
    "cluster.units",
    *REACH,
)
"""What lies below cluster._admin, and so below every entrance: the command line, the page, the gym and the fixture."""

MAY_IMPORT: dict[str, tuple[str, ...]] = {
    # package: what of ours it may import besides itself; the longest matching name counts
    "cluster._moved": ("cluster._moved_table", "cluster._moved_0ca710d"),
    "cluster._moved_0ca710d": (),
    "cluster._moved_table": (),
    "cluster._simulated": ("cluster.api", "cluster.images._entry_point", "cluster.images.catalogue"),
    "cluster._upstream": ("cluster.controllers", *REACH),
    "cluster._formats": ("cluster.errors",),
    "cluster._spool": ("cluster.errors",),
    "cluster._state_folder": ("cluster.durable", "cluster.errors"),
    "cluster.backoff": (),
    "cluster.compiled": (),
    "cluster.durable": (),
    "cluster.errors": (),
    "cluster.program": (),
    "cluster.framing": (),
    "cluster.addresses": ("cluster.errors",),
    "cluster.documents": ("cluster.errors",),
    "cluster.units": ("cluster.errors",),
    "cluster.config": ("cluster._cluster_names", "cluster.errors"),
    "cluster._cluster_names": ("cluster.errors",),
    "cluster._name_ranges": ("cluster.errors",),
    "cluster.wire": ("cluster.world.host",),
    "cluster.world": GROUND,
    "cluster.world.sim": GROUND,
    "cluster.world.proc": ("cluster.compiled", "cluster.durable", "cluster.world._member_world", *GROUND),
    "cluster.rpc": ("cluster.rpc_batching", "cluster.stream", *GROUND),
    "cluster.rpc_batching": GROUND,
    "cluster.stream": GROUND,
    "cluster.topology": (
        "cluster._cluster_names",
        "cluster.addresses",
        "cluster.config",
        "cluster.world",
        "store.engines",
    ),
    "cluster.api": ("cluster.errors",),
    "cluster.scenario": (
        "cluster._cluster_names",
        "cluster._simulated",
        "cluster.documents",
        "cluster.errors",
        "cluster.images._entry_point",
        "cluster.program",
        "cluster.config",
        "cluster.units",
        "cluster.api",
    ),
    "cluster.quantiles": (),
    "cluster.images": (
        "cluster._state_folder",
        "cluster.config",
        "cluster.durable",
        "cluster.errors",
        "cluster.units",
        "cluster.world.proc",
    ),
    "cluster.history": (
        "cluster._cluster_names",
        "cluster._spool",
        "cluster.documents",
        "cluster.api",
        "cluster.config",
        "cluster.errors",
        "cluster.framing",
        "cluster.wire",
        "cluster.world.journal",
    ),
    "cluster.checkers": (
        "cluster._cluster_names",
        "cluster._spool",
        "cluster.quantiles",
        "cluster.history",
        "cluster.images._entry_point",
        "cluster.api",
        "cluster.config",
        "cluster.errors",
        "cluster.units",
        "cluster.world.journal",
    ),
    "cluster.client": (*API, *TALK),
    "cluster.addons": REACH,
    "cluster.balancer": GROUND,
    "cluster.pki": ("cluster.durable", "cluster.errors", "cluster.program"),
    "cluster.apiserver": (
        "cluster.documents",
        "cluster.pki",
        "store.engines",
        "store.client",
        "store.mvcc.values",
        *API,
        *TALK,
    ),
    "cluster.controllers": ("cluster.pki", *REACH),
    "cluster.controllers._federation": ("cluster.addons", "cluster.controllers", "cluster.documents", *REACH),
    "cluster.scheduler": REACH,
    "cluster.report": (
        "cluster._cluster_names",
        "cluster._spool",
        "cluster.documents",
        "cluster.quantiles",
        "cluster.history",
        "cluster.checkers",
        "cluster.config",
        "cluster.errors",
        "cluster.program",
        "cluster.world.journal",
        *API,
    ),
    "cluster.experiments": (
        "cluster._simulated",
        "cluster.addons",
        "store.engines",
        "store.client",
        "store.mvcc.values",
        "cluster.scenario",
        "cluster.history",
        "cluster.checkers",
        "cluster.report",
        "cluster.topology",
        "cluster.units",
        *REACH,
    ),
    "cluster._hunt": (
        "cluster.api",
        "cluster.checkers",
        "cluster.config",
        "cluster.errors",
        "cluster.scenario",
        "cluster.units",
    ),
    "cluster.experiments._inspection": ("cluster.experiments", *LIBRARY),
    "cluster.experiments.nemesis._ambush": ("cluster.experiments", *LIBRARY),
    "cluster.campaign": (
        "cluster._hunt",
        "cluster.compiled",
        "cluster.experiments",
        "cluster.scenario",
        "cluster.history",
        "cluster.checkers",
        "cluster.report",
        "cluster.topology",
        "cluster.world.sim",
        *TALK,
    ),
    "cluster.maelstrom": (
        "cluster.experiments",
        "cluster.scenario",
        "cluster.history",
        "cluster.checkers",
        "cluster.labs",
        "cluster.units",
        *TALK,
    ),
    "cluster._admin": ("cluster.apiserver.audit.policy", "cluster.labs._hosts.folders", *LIBRARY),
    "cluster.testing": ("cluster._admin", *LIBRARY),
    "cluster.testing.plugin": ("capstan._pytest_plugin",),
    "capstan": ("cluster._admin", "cluster.testing", *LIBRARY),
    "cluster._legacy": ("cluster", "store", "nodes", "bench"),
    "cluster.gym": (
        "store.client",
        "cluster._admin",
        "cluster.durable",
        "cluster.scenario",
        "cluster.documents",
        "cluster.experiments",
        "cluster.topology",
        *REACH,
    ),
    "cluster.failures": ("cluster.experiments", "cluster.report", "cluster.topology", *REACH),
    "cluster.labs": (
        "cluster.checkers",
        "cluster.controllers",
        "cluster.documents",
        "cluster.history",
        "cluster.report",
        "store.duties",
        "store.raft",
        *REACH,
    ),
    "cluster.labs._hosts": ("cluster.labs", "cluster.controllers", "cluster.scheduler", "store", *REACH),
    "cluster.cli": ("store", "cluster", "bench", "capstan"),
    "cluster.ui": ("cluster._admin", "cluster.gym", *LIBRARY),
    "store": TALK,
    "nodes.kubelet": ("nodes.network", "nodes.runtime", "cluster._simulated", *REACH),
    "nodes.runtime": (
        "nodes.network",
        "nodes.kubelet",
        "nodes.dns",
        "nodes.ingress",
        "cluster._simulated",
        "cluster.images",
        *REACH,
    ),
    "nodes.proxy": ("nodes.network", *REACH),
    "nodes.proxy._lab": ("nodes.proxy", "cluster.labs._hosts", *REACH),
    "nodes.proxy._lab_balancer": ("nodes.proxy", "cluster.labs._hosts", *REACH),
    "nodes.datapath": ("nodes.network", "nodes.proxy", *REACH),
    "nodes.dns": ("nodes.network", *REACH),
    "nodes.ingress": (
        "nodes.network",
        "nodes.dns",
        "nodes.proxy",
        "cluster.addons",
        "cluster.pki",
        "cluster.units",
        *REACH,
    ),
    "nodes.network": ("cluster.world.proc.network.ports", *GROUND),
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
    "cluster/world/proc/",
    "capstan/",
    "cluster/_admin/",
    "cluster/_legacy/",
    "cluster/_spool.py",
    "cluster/_upstream/process.py",
    "cluster/cli/",
    "cluster/_state_folder.py",
    "cluster/campaign/",
    "cluster/compiled/",
    "cluster/durable.py",
    "cluster/program.py",  # asks PATH how the program is called
    "cluster/experiments/workloads/_clients/",
    "cluster/experiments/workloads/_http_real.py",
    "cluster/experiments/workloads/_own_process.py",
    "cluster/gym/_state.py",
    "cluster/maelstrom/",
    "cluster/testing/",
    *(f"cluster/ui/{name}.py" for name in ("clients", "guards", "live", "runs", "server")),
    "cluster/images/_",
    "cluster/images/build.py",
    "cluster/images/registry.py",
    "cluster/labs/_handins/tree.py",
    "cluster/labs/handout.py",
    "cluster/labs/process/",
    "cluster/pki/certificate_store.py",
    "cluster/balancer/",
    "cluster/apiserver/rest/_simple_connection.py",
    "cluster/apiserver/rest/response_writers.py",
    "cluster/apiserver/rest/server.py",
    "cluster/apiserver/rest/webhook_client.py",
    "nodes/dns/api_watch.py",
    "nodes/dns/server.py",
    "nodes/ingress/_faithful_http.py",
    "nodes/ingress/certificates.py",
    "nodes/ingress/controller.py",
    "nodes/ingress/forward.py",
    "nodes/runtime/",
    "nodes/proxy/forward.py",
    "nodes/datapath/",
    "store/engines/etcd/channel.py",  # sockets of a real etcd's: for the proc world only
    "store/engines/etcd/transport.py",
)
EFFECTS = ("asyncio", "msgpack", "logging", "uuid")
"""What a shell may use besides, and a pure module may not."""
CLOCKS = ("datetime.datetime.now", "datetime.datetime.utcnow", "datetime.datetime.today", "datetime.date.today")
SHELLS_BY_FOLDER = {
    "cluster": "rpc rpc_batching stream wire",
    "cluster/labs/shells": "_long_run _memory",
    "cluster/_upstream": "hosts",
    "cluster/addons": "install",
    "cluster/apiserver": "_deadlines bootstrap bus call component fault_injection offload pipeline turnstile",
    "cluster/apiserver/admission": "controller quota_accessor",
    "cluster/apiserver/apiextensions": "crd_controller",
    "cluster/apiserver/audit": "log",
    "cluster/apiserver/auth": "authenticator bootstrap_roles",
    "cluster/apiserver/registry": "all_kinds computed_kinds custom_metrics event_bundles metrics_api reads",
    "cluster/apiserver/rest": "handlers request_metrics",
    "cluster/apiserver/rest/streaming": "exec logs port_forward watch",
    "cluster/apiserver/storage": "cacher coalesced_read encryption health",
    "cluster/client": "client election events informer reflector",
    "cluster/controllers": "manager plan_executor",
    "cluster/controllers/_federation": "manager probe runner watches",
    "cluster/controllers/cloud": "manager",
    "cluster/experiments": "_container_logs _federation _injector _membership _pod_answers cluster_setup conditions "
    "context final_state observer register runner timeline",
    "cluster/experiments/cap": "clients experiment pacelc",
    "cluster/experiments/nemesis": "_store clock disk machine process",
    "cluster/experiments/nemesis/_ambush": "action elections logs members reads scene",
    "cluster/experiments/_inspection": "inspector member recovery",
    "cluster/experiments/workloads": "_mixed _own _past client http lock objects runner watch",
    "cluster/failures": "trial",
    "cluster/gym": "health",
    "cluster/labs/_hosts": "lease seam",
    "cluster/scheduler": "binding component volume_binding",
    "cluster/ui": "_requests connection operations strikes watches",
    "cluster/world": "interface",
    "cluster/world/sim": "disk loop task world",
    "nodes/cloud": "component",
    "nodes/kubelet": (
        "component container_lifecycle context node_disks nodeagent pod_metrics pod_volumes pods podworker "
        "port_forward prober resize status_manager"
    ),
    "nodes/proxy": "_lab_balancer component health packed programmer",
    "store": "member",
    "store/client": "admin router",
    "store/engines/etcd": "client compaction router watch",
    "store/engines/eventual": "member replication service",
    "store/engines/raftos": "files loader member service",
    "store/server": "admin_service kv_service maintenance snapshotter trace watch_service",
    "store/snapshot": "files",
}
SHELLS = [f"{folder}/{name}.py" for folder, names in SHELLS_BY_FOLDER.items() for name in names.split()]
"""Every module is pure unless it is listed here or in REAL_BY_NATURE. A shell does what a pure core returns."""
REAL_PROCESSES = ("proc", "kubectl", "clients", "differential")
"""Folders of tests that start real processes."""
DRAWERS = ("utils", "common", "helpers", "types", "misc")


class Module:
    """What the tests ask about a file, from one walk through its text."""

    def __init__(self, where, text):
        self.where, self.text = where, text
        tree = ast.parse(text)
        self.docstring = ast.get_docstring(tree)
        self.name = where.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        self.package = where.rpartition("/")[0].replace("/", ".")
        self.imports, self.functions = [], []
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


def layer_faults(module):
    rule = max((p for p in MAY_IMPORT if within(module.name, (p,))), key=len, default="")
    if module.name in ("cluster", "store", "nodes"):
        rule, allowed = module.name, ("cluster._moved", "cluster.compiled")
    elif rule:
        allowed = (rule, *MAY_IMPORT[rule])
    else:
        return [f"{module.name} has no row in MAY_IMPORT"]
    # After a bare `import cluster`, only the attributes tell which part is used.
    bare = any(name in OURS for name, _ in module.imports)
    return [
        f"{module.where}:{line}: {module.name} -> {name}, which the row {rule!r} of MAY_IMPORT forbids"
        for name, line in (module.uses if bare else module.imports)
        if within(name, (*OURS, "bench", "launch", "tests")) and not within(name, allowed)
        if name not in OURS and not name.endswith("__")
    ]


def cli_imports(module):
    if within(module.name, ("cluster.cli", "cluster._legacy")):
        return []
    return [f"{module.where}:{line} uses {name}" for name, line in module.uses if within(name, ("cluster.cli",))]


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
    return [f"{module.where}:{line} uses {name}" for name, line in module.imports if within(name, ("click",))] + [
        f"{module.where}:{node.lineno} prints"
        for node in ast.walk(ast.parse(module.text))
        if type(node) is ast.Name and node.id == "print"
    ]


def test_layers(modules):
    wrong = [fault for module in modules for fault in layer_faults(module)]
    assert not wrong, "\n".join(wrong)


def test_only_the_launcher_imports_the_command_line(modules):
    wrong = [use for module in modules + read("bench") for use in cli_imports(module)]
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize(
    "line",
    [
        "from cluster import cli",
        "from cluster import errors, cli as commands",
        "from cluster.cli.main import main",
        "import cluster.cli as x",
        "import cluster; cluster.cli.main",
        "def late():\n    from cluster import cli",
        "import importlib; importlib.import_module('cluster.cli')",
        "from importlib import import_module as load; load('cluster.cli.main')",
        "__import__('cluster.cli')",
    ],
)
@pytest.mark.parametrize("where", ["store/raft/log.py", "store/__init__.py", "cluster/ui/explain.py"])
def test_a_planted_import_of_the_command_line_is_found(where, line):
    assert layer_faults(planted(where, line))
    assert cli_imports(planted(where, line))


@pytest.mark.parametrize(
    ("where", "line"),
    [
        ("cluster/controllers/statefulset.py", "from .. import cli"),
        ("cluster/controllers/statefulset.py", "from ..cli.main import main"),
        ("cluster/controllers/__init__.py", "from .. import cli"),
        ("cluster/units.py", "from . import cli"),
        ("cluster/units.py", "import importlib; importlib.import_module('.cli', __package__)"),
        ("cluster/ui/explain.py", "from cluster import testing"),
        ("cluster/testing/__init__.py", "from cluster import ui"),
        ("cluster/scheduler/cycle.py", "from nodes import kubelet"),
        ("store/raft/log.py", "import bench"),
    ],
)
def test_a_planted_import_of_a_higher_layer_is_found(where, line):
    assert layer_faults(planted(where, line))


def test_the_library_leaves_the_terminal_to_the_command_line(modules):
    library = [module for module in modules if within(module.name, ("cluster._admin", "capstan"))]
    wrong = [use for module in library for use in terminal_uses(module)]
    # The fixture parses the options of `up` too, and notices go to stderr unless the caller takes them.
    wrong = [use for use in wrong if not re.match(r"cluster/_admin/(options.py:\d+ uses|notices.py:\d+ prints)", use)]
    assert not wrong, "\n".join(wrong)
    for line in ("import click", "from click import echo", "print('done')"):
        assert terminal_uses(planted("cluster/units.py", line))


def test_every_module_is_pure_unless_it_is_listed(modules):
    wrong = [fault for module in modules for fault in purity_faults(module)]
    assert not wrong, "\n".join(wrong)


def test_every_exception_to_purity_is_needed(modules):
    assert stale(SHELLS, effects, modules) == []
    assert [shell for shell in SHELLS if shell.startswith(REAL_BY_NATURE)] == []
    # These two start and stop real clusters, even if they leave every call of the system to lower layers.
    assert set(stale(REAL_BY_NATURE, real_uses, modules)) <= {"capstan/", "cluster/_admin/"}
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
    assert purity_faults(planted("cluster/controllers/statefulset.py", line))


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


def test_the_interpreter_is_one_that_we_promise():
    assert sys.version_info >= (3, 11)
