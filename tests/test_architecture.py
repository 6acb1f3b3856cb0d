"""The layers, the purity and the sizes that docs/architecture.md promises, read from the source itself."""

import ast
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
OURS = ("cluster", "store", "nodes")
FILES = sorted(p for folder in OURS for p in (ROOT / folder).rglob("*.py"))

MAX_FILE, MAX_FUNCTION = 800, 100
"""Lines. Only the absurd is refused: a file has one job, and is split when it has two."""

GROUND = (
    "cluster.backoff",
    "cluster.errors",
    "cluster.program",
    "cluster.config",
    "cluster.addresses",
    "cluster.framing",
    "cluster.wire",
    "cluster.world.host",
    "cluster.world.api_faults",
    "cluster.world.disk_faults",
    "cluster.world.faults",
    "cluster.world.journal",
    "cluster.world.journal_text",
    "cluster.world.ruleset",
    "cluster.world.interface",
    "cluster._moved",
)
TALK = ("cluster.rpc", "cluster.rpc_batching", "cluster.stream", "cluster.world", *GROUND)
API = ("cluster.api",)
REACH = ("cluster.client", *API, *TALK)

MAY_IMPORT: dict[str, tuple[str, ...]] = {
    # package: what of ours it may import besides itself; the longest matching name counts
    "cluster._moved": ("cluster._moved_table",),
    "cluster._moved_table": (),
    "cluster.backoff": (),
    "cluster.compiled": (),
    "cluster.durable": (),
    "cluster.errors": (),
    "cluster.program": (),
    "cluster.framing": (),
    "cluster.addresses": ("cluster.errors",),
    "cluster.documents": ("cluster.errors",),
    "cluster.units": ("cluster.errors",),
    "cluster.config": ("cluster.errors",),
    "cluster.wire": ("cluster.world.host",),
    "cluster.world": GROUND,
    "cluster.world.sim": GROUND,
    "cluster.world.proc": ("cluster.compiled", "cluster.durable", *GROUND),
    "cluster.rpc": ("cluster.rpc_batching", "cluster.stream", *GROUND),
    "cluster.rpc_batching": GROUND,
    "cluster.stream": GROUND,
    "cluster.topology": ("cluster.addresses", "cluster.config", "cluster.world", "store.engines"),
    "cluster.api": ("cluster.errors",),
    "cluster.scenario": (
        "cluster.documents",
        "cluster.errors",
        "cluster.program",
        "cluster.config",
        "cluster.units",
        "cluster.api",
    ),
    "cluster.quantiles": (),
    "cluster.images": ("cluster.config", "cluster.errors", "cluster.units"),
    "cluster.history": (
        "cluster.documents",
        "cluster.api",
        "cluster.config",
        "cluster.errors",
        "cluster.framing",
        "cluster.wire",
        "cluster.world.journal",
    ),
    "cluster.checkers": (
        "cluster._moved",
        "cluster.quantiles",
        "cluster.history",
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
    "cluster.scheduler": REACH,
    "cluster.report": (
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
    "cluster.campaign": (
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
    "cluster.maelstrom": ("cluster.experiments", "cluster.scenario", "cluster.history", "cluster.checkers", *TALK),
    "cluster.testing": ("cluster",),
    "cluster.gym": ("store.client", "cluster.documents", "cluster.experiments", "cluster.topology", *REACH),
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
    "cluster.cli": ("store", "cluster", "bench"),
    "cluster.ui": ("store.engines", "cluster"),
    "store": TALK,
    "nodes.kubelet": ("nodes.network", "nodes.runtime", *REACH),
    "nodes.runtime": ("nodes.network", "nodes.kubelet", "nodes.dns", "nodes.ingress", "cluster.images", *REACH),
    "nodes.proxy": ("nodes.network", *REACH),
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
)
REAL_BY_NATURE = (
    "cluster/world/proc/",
    "cluster/cli/",
    "cluster/campaign/",
    "cluster/compiled/",
    "cluster/durable.py",
    "cluster/maelstrom/",
    "cluster/testing/",
    *(f"cluster/ui/{name}.py" for name in ("live", "runs", "server")),
    "cluster/labs/process/",
    "cluster/pki/certificate_store.py",
    "cluster/balancer/",
    "cluster/apiserver/rest/response_writers.py",
    "cluster/apiserver/rest/server.py",
    "cluster/apiserver/rest/webhook_client.py",
    "nodes/dns/api_watch.py",
    "nodes/dns/server.py",
    "nodes/ingress/certificates.py",
    "nodes/runtime/",
    "nodes/proxy/forward.py",
    "nodes/datapath/",
    "store/engines/etcd/channel.py",  # sockets of a real etcd's: for the proc world only
    "store/engines/etcd/transport.py",
)
PURE = (
    "cluster/addresses.py",
    "cluster/api/",
    "cluster/apiserver/admission/__init__.py",
    "cluster/apiserver/admission/cel.py",
    "cluster/apiserver/admission/celfunctions.py",
    "cluster/apiserver/admission/certificates.py",
    "cluster/apiserver/admission/chain.py",
    "cluster/apiserver/admission/defaultclasses.py",
    "cluster/apiserver/admission/limitranger.py",
    "cluster/apiserver/admission/namespacelifecycle.py",
    "cluster/apiserver/admission/noderestriction.py",
    "cluster/apiserver/admission/nodetaint.py",
    "cluster/apiserver/admission/pod_security_checks.py",
    "cluster/apiserver/admission/podsecurity.py",
    "cluster/apiserver/admission/policies.py",
    "cluster/apiserver/admission/priority.py",
    "cluster/apiserver/admission/quota.py",
    "cluster/apiserver/admission/review.py",
    "cluster/apiserver/admission/rolegrants.py",
    "cluster/apiserver/admission/rules.py",
    "cluster/apiserver/admission/serviceaccount.py",
    "cluster/apiserver/admission/tolerationseconds.py",
    "cluster/apiserver/admission/webhooks.py",
    "cluster/apiserver/audit/policy.py",
    "cluster/apiserver/auth/attributes.py",
    "cluster/apiserver/auth/authentication.py",
    "cluster/apiserver/auth/bus_users.py",
    "cluster/apiserver/auth/controllerroles.py",
    "cluster/apiserver/auth/defaultroles.py",
    "cluster/apiserver/auth/escalation.py",
    "cluster/apiserver/auth/node_authorizer.py",
    "cluster/apiserver/auth/rbac.py",
    "cluster/apiserver/auth/tokenrequest.py",
    "cluster/apiserver/auth/tokens.py",
    "cluster/apiserver/flowcontrol.py",
    "cluster/apiserver/registry/strategy.py",
    "cluster/apiserver/rest/openapi.py",
    "cluster/apiserver/rest/request_attributes.py",
    "cluster/apiserver/rest/request_info.py",
    "cluster/apiserver/rest/requests.py",
    "cluster/apiserver/rest/review_kinds.py",
    "cluster/apiserver/rest/serialization/",
    "cluster/apiserver/rest/status.py",
    "cluster/apiserver/rest/streaming/spdy.py",
    "cluster/apiserver/storage/watch_cache.py",
    "cluster/backoff.py",
    "cluster/checkers/",
    "cluster/client/queue.py",
    "cluster/controllers/cronjob.py",
    "cluster/controllers/daemonset.py",
    "cluster/controllers/deployment.py",
    "cluster/controllers/disruption.py",
    "cluster/controllers/endpoints.py",
    "cluster/controllers/endpointslice.py",
    "cluster/controllers/garbage.py",
    "cluster/controllers/job",
    "cluster/controllers/namespace.py",
    "cluster/controllers/nodelifecycle.py",
    "cluster/controllers/plan.py",
    "cluster/controllers/podgc.py",
    "cluster/controllers/replicaset.py",
    "cluster/controllers/resourcequota.py",
    "cluster/controllers/ttlafterfinished.py",
    "cluster/documents/",
    "cluster/framing.py",
    "cluster/history/",
    "cluster/quantiles.py",
    "cluster/report/",
    "cluster/scenario/",
    "cluster/scheduler/affinity.py",
    "cluster/scheduler/cycle.py",
    "cluster/scheduler/explain.py",
    "cluster/scheduler/filters.py",
    "cluster/scheduler/pod_filters.py",
    "cluster/scheduler/preemption.py",
    "cluster/scheduler/queue.py",
    "cluster/scheduler/remedies.py",
    "cluster/scheduler/reservations.py",
    "cluster/scheduler/scores.py",
    "cluster/scheduler/snapshot.py",
    "cluster/scheduler/spreading.py",
    "cluster/scheduler/terms.py",
    "cluster/scheduler/volumes.py",
    "cluster/topology.py",
    *(f"cluster/ui/{name}.py" for name in ("branch", "draft", "explain", "history", "ledger", "network", "picture")),
    "cluster/units.py",
    "cluster/world/api_faults.py",
    "cluster/world/disk_faults.py",
    "cluster/world/faults.py",
    "cluster/world/journal_text.py",
    "cluster/world/proc/transport/handshakes.py",
    "cluster/world/proc/transport/zap.py",
    "cluster/world/ruleset.py",
    "nodes/cloud/balancers.py",
    "nodes/dns/records.py",
    "nodes/ingress/gateways.py",
    "nodes/ingress/ingresses.py",
    "nodes/ingress/routes.py",
    "nodes/kubelet/admit.py",
    "nodes/kubelet/podstate.py",
    "nodes/kubelet/probes.py",
    "nodes/runtime/stages.py",
    "nodes/datapath/routing.py",
    "nodes/datapath/shaping.py",
    "nodes/datapath/trace.py",
    "nodes/network/ipam.py",
    "nodes/proxy/balance.py",
    "nodes/proxy/table.py",
    "nodes/runtime/logtimes.py",
    "store/client/requests.py",
    "store/duties.py",
    "store/engines/etcd/endpoints.py",
    "store/engines/etcd/errors.py",
    "store/engines/etcd/http2.py",
    "store/engines/etcd/messages.py",
    "store/engines/etcd/protobuf.py",
    "store/engines/eventual/clock.py",
    "store/engines/eventual/merkle.py",
    "store/engines/eventual/replica.py",
    "store/engines/eventual/rows.py",
    "store/engines/eventual/values.py",
    "store/engines/raftos/history.py",
    "store/engines/raftos/registers.py",
    "store/mvcc/",
    "store/raft/",
    "store/server/commands.py",
    "store/server/sessions.py",
    "store/server/state_machine.py",
    "store/snapshot/format.py",
    "store/snapshot/state.py",
    "store/wal/format.py",
)
IMPURE = (*REAL, "asyncio", "msgpack", "logging", "uuid")
REAL_PROCESSES = ("proc", "kubectl", "clients")
"""Folders of tests that start real processes."""
DRAWERS = ("utils", "common", "helpers", "types", "misc")


class Module:
    """What the tests ask about a file, from one walk through it."""

    def __init__(self, path):
        self.where = path.relative_to(ROOT).as_posix()
        self.text = path.read_text()
        self.tree = ast.parse(self.text)
        parts = path.relative_to(ROOT).with_suffix("").parts
        self.name = ".".join(parts[:-1] if parts[-1] == "__init__" else parts)
        self.imports, self.functions, self.attributes = [], [], []
        for node in ast.walk(self.tree):
            kind = type(node)
            if kind is ast.Attribute:
                if type(node.value) is ast.Name:
                    self.attributes.append((node.value.id, node.attr, node.lineno))
            elif kind is ast.Import:
                self.imports += [(alias.name, node.lineno) for alias in node.names]
            elif kind is ast.ImportFrom and node.module:
                self.imports.append((node.module, node.lineno))
            elif kind is ast.FunctionDef or kind is ast.AsyncFunctionDef:
                self.functions.append((node.name, node.lineno, node.end_lineno - node.lineno + 1))


@pytest.fixture(scope="module")
def modules():
    return [Module(path) for path in FILES]


def within(name, packages):
    return any(name == p or name.startswith(p + ".") for p in packages)


def test_layers(modules):
    wrong = []
    for module in modules:
        if module.name in OURS:
            continue
        rule = max((p for p in MAY_IMPORT if within(module.name, (p,))), key=len, default="")
        if not rule:
            wrong.append(f"{module.name} has no row in MAY_IMPORT")
            continue
        allowed = (rule, *MAY_IMPORT[rule])
        wrong += [
            f"{module.where}:{line}: {module.name} -> {imported}; {rule} may import {MAY_IMPORT[rule]}"
            for imported, line in module.imports
            if within(imported, OURS) and imported not in OURS and not within(imported, allowed)
        ]
    assert not wrong, "\n".join(wrong)


def test_the_real_world_stays_where_it_belongs(modules):
    wrong = [
        f"{module.where}:{line} imports {imported}"
        for module in modules
        if not module.where.startswith(REAL_BY_NATURE)
        for imported, line in module.imports
        if imported.partition(".")[0] in REAL
    ]
    assert not wrong, "\n".join(wrong)


def test_pure_modules_are_pure(modules):
    wrong = []
    for module in modules:
        if not module.where.startswith(PURE):
            continue
        wrong += [f"{module.where}:{n} imports {m}" for m, n in module.imports if m.partition(".")[0] in IMPURE]
        for owner, attribute, line in module.attributes:
            draws = owner == "random" and attribute != "Random"
            if draws or (owner == "datetime" and attribute in ("now", "utcnow")):
                wrong.append(f"{module.where}:{line} uses {owner}.{attribute}")
    assert not wrong, "\n".join(wrong)


def test_every_pure_module_that_is_named_exists(modules):
    assert [prefix for prefix in PURE if not any(module.where.startswith(prefix) for module in modules)] == []


def test_sizes(modules):
    wrong = []
    for module in modules:
        lines = module.text.count("\n")
        if lines > MAX_FILE:
            wrong.append(f"{module.where} has {lines} lines")
        wrong += [f"{module.where}:{at} {name} has {n} lines" for name, at, n in module.functions if n > MAX_FUNCTION]
    assert not wrong, "\n".join(wrong)


def test_every_module_says_its_job(modules):
    assert [module.where for module in modules if not ast.get_docstring(module.tree)] == []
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
