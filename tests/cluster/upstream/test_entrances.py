"""Tests what commands and scenarios accept and refuse about Kubernetes' own programs. Nothing is started."""

import pytest

import capstan
from capstan.checkers.registry import CHECKS
from capstan.cli.main import main
from capstan.connection.cluster_folder import save_spec
from capstan.history.fault_record import LinkCount
from capstan.lifecycle.options import options
from capstan.nemesis.actions.programs import Reach
from capstan.nemesis.evidence import link_of, proof_of
from capstan.scenario import files
from capstan.scenario.cluster_options.components import with_components
from capstan.scenario.semantics import possible_worlds
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from cluster.faults.rules import Delay, DiskFault, Duplicate, KillAfter, Loss, Partition

REACH = Reach({"store-0": "etcd"}, {"store-0": "master-0", "apiserver-0": "master-0", "kubelet-0": "worker-0"})


@pytest.fixture(autouse=True)
def empty_folder_and_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("up --store etcd", "the program etcd is not on PATH; put it into a folder on PATH"),
        ("up --replace scheduler-1=upstream", "the program kube-scheduler is not on PATH"),
        ("up --replace kubelet=upstream", "cannot replace kubelet; scheduler or controller-manager"),
        pytest.param("up --replace scheduler=upsteam", "did you mean 'upstream'", marks=pytest.mark.plain),
        ("up --store etcd --store-option keepSeconds=1h", "snapshotEntries, quotaBytes"),
        ("up --replace store=upstream", "--store etcd"),
        ("up --replace scheduler-3=upstream", "this cluster has no scheduler-3"),
        ("up --replace scheduler=upstream --without scheduler", "this cluster has no scheduler"),
        (
            "up --store etcd --store-option keepSeconds=1h",
            "etcd has no option 'keepSeconds'",
        ),
        ("up --store etcd --store-option blockingSync=false", "etcd always waits for the sync"),
        ("up --store etcd --store-option election=100ms", "at least five heartbeats"),
        ("run master-lost --replace controller-manager=upstream", "kube-controller-manager is not on PATH"),
        ("run master-lost --replace scheduler=upstream --world sim", "the simulator cannot run kube-scheduler"),
        ("run master-lost --store etcd --seeds 2", "the simulator cannot run etcd"),
        ("run master-lost --replace scheduler=mine:run", "`up --replace` and `run --cluster`"),
        ("run master-lost --store zookeeper", "unknown store engine"),
        ("run leader-paused --replace scheduler=upstream", "the store alone has no scheduler"),
        ("run members-come-and-go --store etcd", "etcd"),
    ],
)
def test_a_refusal_leaves_nothing_behind(words, said, tmp_path, capsys):
    more = ["--runtime", "simulated"] if words.startswith("up") else []
    assert main([*words.split(), *more]) in (1, 2)
    assert said in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


def test_python_takes_the_same_options():
    with pytest.raises(UsageError, match="the simulator cannot run kube-scheduler"):
        capstan.run("master-lost", world="sim", replace={"scheduler": "upstream"})


def test_a_cluster_keeps_its_programs_and_its_own_etcd(tmp_path):
    timing = ClusterSpec().timing.for_workers(3)
    spec = ClusterSpec(engine="etcd", runtime="simulated", replace={"scheduler": "upstream"}, timing=timing)
    save_spec(tmp_path, spec)
    flags = {name: value for name, value in options.defaults().items() if hasattr(spec, name) or "etcd" in name}
    assert options.make_spec(tmp_path, **options.with_saved_flags(tmp_path, flags, [])) == spec
    with pytest.raises(UsageError, match="runs its own etcd"):
        options.with_saved_flags(tmp_path, flags | {"etcd": "http://127.0.0.1:1"}, ["etcd"])


def test_the_text_of_a_changed_scenario_is_what_runs():
    changed = with_components(files.load("master-lost", CHECKS), "etcd", {"scheduler": "upstream"})
    assert files.parse(changed.text, "again", ".").shape == changed.shape
    assert (changed.shape.engine, changed.shape.replace) == ("etcd", {"scheduler": "upstream"})
    assert possible_worlds(changed) == ("proc",)


@pytest.mark.parametrize(
    ("store", "replaced", "named"), [("etcd", {}, "engine etcd"), ("", {"scheduler": "upstream"}, "--replace")]
)
def test_a_refusal_names_the_change_that_was_asked_for(store, replaced, named):
    with pytest.raises(UsageError, match=f"hub-lost with {named}:.*a federation"):
        with_components(files.load("hub-lost", CHECKS), store, replaced)


@pytest.mark.parametrize("shape", ["{replace: {proxy: upstream}}", "{engine: etcd, options: {patience: 2}}"])
def test_a_file_names_the_place_of_what_is_not_possible(shape):
    with pytest.raises(UsageError, match=r"s\.yaml:4.*(cannot replace 'proxy'|etcd has no option)"):
        files.parse(f"capstan: 1\nname: s\ntitle: s\ncluster: {shape}\nchecks: [converged]\n", "s.yaml", ".")


@pytest.mark.parametrize(
    "rule",
    [
        DiskFault(src=("store-0",)),
        KillAfter(src=("store-0",)),
        Loss(src=("worker-0",), dst=("store-0",), kinds=("raft.*",)),
        Duplicate(src=("store-0",)),
    ],
)
def test_a_fault_that_reaches_none_of_its_targets_is_refused(rule):
    with pytest.raises(UsageError, match="cannot reach store-0, because etcd"):
        REACH.narrow(rule)


def test_a_fault_that_reaches_some_of_its_targets_is_never_confirmed():
    rule, missed = REACH.narrow(DiskFault(src=("apiserver-0", "store-0")))
    assert rule.src == ("apiserver-0",)
    assert proof_of([LinkCount("apiserver-0", "audit", 3, 0), *map(link_of, missed)]) == "out of reach"


@pytest.mark.parametrize("rule", [Partition(src=("store-0",)), Delay(src=("store-0",), kinds=("tcp.*",))])
def test_faults_of_tcp_reach_a_program(rule):
    assert REACH.narrow(rule) == (rule, [])
