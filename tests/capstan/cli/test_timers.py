"""Timers are set alike by `up`, scenarios and Python, are kept by a stored cluster, and reach every component."""

import asyncio
import json
from dataclasses import asdict, fields, replace
from pathlib import Path
from typing import Any

import pytest

from capstan.backups.backup_setup import Setup
from capstan.cli.main import main
from capstan.connection.cluster_folder import SPEC, SPEC_COPY, load_spec, save_spec
from capstan.execution.cluster_setup import check_supported
from capstan.execution.context import SIM, cluster_spec
from capstan.federation.lifecycle import processes, request
from capstan.lifecycle import boot
from capstan.lifecycle.options import options
from capstan.scenario import reader, writer
from capstan.scenario.cluster_options.components import with_components
from capstan.scenario.model import Scenario
from cluster import topology
from cluster.base.errors import UsageError
from cluster.config import timers
from cluster.config.spec import OFF, PROFILES, ClusterSpec, Member, Timing
from cluster.config.timers import DEADLINE, ELECTION, GRACE, HEARTBEAT, LEASE, RETRY, TIMERS, TOLERATION
from cluster.upstream import programs

FAST = PROFILES["fast"]
ELECTION_TIMERS = {LEASE: "3s", DEADLINE: "2s", RETRY: "200ms"}


def up(where: Path, *words: str) -> ClusterSpec:
    """Returns the spec with which `up` would start, and stores it as `up` does."""
    spec = boot.plan(where, options.from_words(["--runtime=simulated", "--subnet=9", *words])).spec
    save_spec(where, spec)
    return spec


def as_options(given: dict[str, Any]) -> list[str]:
    return [f"--timer={name}={value}" for name, value in given.items()]


def scenario(given: dict[str, Any], **cluster: Any) -> Scenario:
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", "timers": given, **cluster},
        "checks": ["one-leader-per-term"],
    }
    return reader.read(json.dumps(document), "a.yaml")


def edit(where: Path, *files: str, **times: float) -> None:
    for file in files or (SPEC,):
        data = json.loads((where / file).read_text())
        data["timing"] |= times
        (where / file).write_text(json.dumps(data))


def test_every_interval_but_the_derived_ones_has_one_name() -> None:
    derived = ["leader_renew", "idle_bookmark", "idle_store_probe", "is_lease_set"]
    assert sorted([*(timer.field for timer in TIMERS.values()), *derived]) == sorted(f.name for f in fields(Timing))
    for name, timer in TIMERS.items():
        assert {timers.name_of(each) for each in (name, timer.field, *timer.aliases)} == {name}


@pytest.mark.parametrize("profile", PROFILES)
@pytest.mark.parametrize(
    ("master_nodes", "lacked"), [(False, "control-plane-probe-period"), (True, "control-plane-restart-delay")]
)
def test_the_values_of_a_profile_can_be_set(profile: str, master_nodes: bool, lacked: str) -> None:
    given = {name: timers.value_of(PROFILES[profile], name) for name in TIMERS if name != lacked}
    spec = options.simulated_spec({"profile": profile, "timers": given, "master_nodes": master_nodes})
    assert spec.timing == replace(PROFILES[profile], is_lease_set=True)


@pytest.mark.parametrize(
    ("given", "changes"),
    [
        ({GRACE: "5s"}, {"node_monitor_grace": 5}),
        (
            {"nodeStatusUpdateFrequency": 3, "node_monitor_grace": "1m"},
            {"node_status_update": 3, "node_monitor_grace": 60},
        ),
        ({"default-unreachable-toleration-seconds": 0}, {"default_toleration": 0}),
        ({"node-eviction-rate": 0.25}, {"eviction_interval": 4}),
        ({"node-eviction-rate": 0}, {"eviction_interval": OFF}),
        ({"node-eviction-rate": 1000}, {"eviction_interval": 0.001}),
        ({"min-resync-period": "48h", "bindTimeoutSeconds": 0}, {"resync": 48 * 3600, "volume_bind": 0}),
        (
            {"kubelet-kube-api-qps": 0.5, "kube-api-qps": -5},
            {"kubelet_qps": 0.5, "manager_qps": OFF, "scheduler_qps": OFF},
        ),
        ({"scheduler_kube_api_burst": 7}, {"scheduler_burst": 7}),
        ({"nodeLeaseDurationSeconds": 4}, {"node_lease_duration": 4, "node_lease_renew": 1}),
        ({"maxContainerRestartPeriod": "250ms"}, {"crash_backoff_max": 0.25, "crash_backoff_start": 0.25}),
    ],
)
def test_all_entrances_give_the_same_timing(given: dict[str, Any], changes: dict[str, Any], tmp_path: Path) -> None:
    wanted = replace(FAST, **changes).for_workers(3)
    assert options.simulated_spec({"timers": given}).timing == wanted
    assert cluster_spec(reader.read(writer.dump(scenario(given)), "b.yaml"), SIM).timing == wanted
    assert up(tmp_path, *as_options(given)).timing == wanted
    stored = up(tmp_path)
    assert stored.timing == wanted
    assert up(tmp_path, "--timer=none", *(f"--timer={word}" for word in timers.as_words(stored.timers))) == stored


def test_the_rates_of_all_programs_are_reset_together(tmp_path: Path) -> None:
    up(tmp_path, "--profile=kubernetes", "--timer=kubelet-kube-api-qps=5", "--timer=scheduler-kube-api-qps=5")
    assert up(tmp_path, "--timer=kube-api-qps=default").timing == PROFILES["kubernetes"]


def test_no_evictions_are_shown_as_they_were_set_and_lengthen_no_limit() -> None:
    given = timers.read([("node-eviction-rate", 0)])
    assert timers.as_words(given) == ["node-eviction-rate=0"]
    assert timers.excess("fast", given, timers.NODE_EVICTED) == 0


def test_the_rates_reach_kubernetes_own_programs() -> None:
    given = {"controller-manager-kube-api-qps": -1, "kube-api-burst": 7, "node-eviction-rate": 0}
    config = programs.Config("program", "/c", "127.9.0.1", timers.timing_for("fast", timers.read(given.items())))
    wanted = {"--kube-api-qps=-1", "--kube-api-burst=7", "--node-eviction-rate=0", "--min-resync-period=30000ms"}
    assert wanted <= set(programs.manager_command(config, 2).arguments)
    connection = json.loads(programs.scheduler_command(config, 2).files["config.json"])["clientConnection"]
    assert (connection["qps"], connection["burst"]) == (1000, 7)


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ({"grace-period": "5s"}, f"did you mean '{GRACE}'"),
        ({"electon-timeout": "5s"}, f"did you mean '{ELECTION}'"),
        ({"leader_renew": "5s"}, "there is no timer"),
        ({GRACE: "soon"}, "not a duration"),
        ({GRACE: True}, "not a duration"),
        ({GRACE: -1}, "negative"),
        ({GRACE: 0}, "at least 10ms"),
        ({"job-sync-period": "1000h"}, "from 10ms to 24h"),
        ({GRACE: "500ms"}, "between two heartbeats"),
        ({"nodeLeaseDurationSeconds": 40}, "between two heartbeats"),
        ({GRACE: "5s", "node_monitor_grace": "6s"}, "set twice"),
        ({TOLERATION: "1.5s"}, "whole seconds"),
        ({"node-eviction-rate": "10s"}, "nodes a second"),
        ({"node-eviction-rate": -1}, "nodes a second"),
        ({"kube-api-qps": 0}, "-1 for no limit"),
        ({"kube-api-qps": "5s"}, "requests a second"),
        ({"kube-api-qps": "nan"}, "requests a second"),
        ({"scheduler-kube-api-burst": 2.5}, "a whole number"),
        ({"kube-api-qps": 5, "kubeAPIQPS": 6}, "set twice"),
        ({LEASE: "500ms"}, f"{LEASE} (500ms) is not longer than {DEADLINE} (500ms)"),
        ({RETRY: "450ms"}, f"is not longer than 1.2 times {RETRY}"),
        ({HEARTBEAT: "100ms", ELECTION: "499ms"}, f"is shorter than 5 times {HEARTBEAT}"),
        ({ELECTION: 1000}, "write 1000ms"),
        ({"podInitialBackoffSeconds": 5}, "cannot begin above its limit"),
    ],
)
def test_all_entrances_refuse_the_same(given: dict[str, Any], said: str, tmp_path: Path) -> None:
    for entrance in (
        lambda: options.simulated_spec({"timers": given}),
        lambda: scenario(given),
        lambda: up(tmp_path, *as_options(given)),
    ):
        with pytest.raises(UsageError) as raised:
            entrance()
        assert said in str(raised.value)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (f"--timer {GRACE}", "has no value"),
        ("--timer simulated-start-time=1s", "has no effect while"),
        ("--master-nodes --timer control-plane-restart-delay=30s", "no effect on masters that are nodes"),
        ("--timer control-plane-probe-period=3s", "no effect on masters that are no nodes"),
        ("--without scheduler --timer scheduler-kube-api-qps=5", "no effect without that program"),
        ("--timer kube-api-qps=-1 --timer kube-api-burst=5", "lifts the limit"),
        (f"--store eventual --timer {ELECTION}=1s", "engine eventual has no timer"),
        (f"--store etcd --etcd http://127.0.0.1:2379 --timer {ELECTION}=1s", "outside of the cluster"),
        (f"--store etcd --timer {ELECTION}=200ms", "etcd refuses"),
        (f"--store-option election=2s --timer {ELECTION}=1s", "says otherwise"),
        (f"--store-option heartbeat=300ms --timer {ELECTION}=1s", "etcd refuses"),
        (f"--replace scheduler=upstream --timer {LEASE}=2.5s", "cannot hold a Lease"),
        ("--replace scheduler-1=upstream --timer podMaxBackoffSeconds=2.5", "in whole seconds"),
        ("--replace controller-manager=upstream --timer job-sync-period=1s", "cannot be passed"),
    ],
)
def test_a_timer_that_would_be_ignored_is_refused(words: str, said: str, tmp_path: Path) -> None:
    with pytest.raises(UsageError, match=said):
        up(tmp_path, *words.split())


def test_a_scenario_refuses_timers_that_its_cluster_lacks() -> None:
    with pytest.raises(UsageError, match="the store alone has no timer"):
        scenario({GRACE: "5s"}, only="store")
    with pytest.raises(UsageError, match="engine eventual has no timer"):
        with_components(scenario({ELECTION: "1s"}), "eventual", {})
    with pytest.raises(UsageError, match="skipRoutine cannot go with"):
        check_supported(scenario({LEASE: "60s"}, skipRoutine=True, masters=1), "sim")


def test_a_scenario_with_a_timer_of_a_missing_part_does_not_run() -> None:
    with pytest.raises(UsageError, match="control-plane-probe-period"):
        cluster_spec(scenario({"control-plane-probe-period": "3s"}), SIM)
    assert (
        cluster_spec(scenario({"control-plane-probe-period": 3}, masterNodes=True), SIM).timing.control_plane_probe == 3
    )


def test_a_check_of_the_file_refuses_it_too(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(scenario({"control-plane-probe-period": "3s"}).text)
    assert main(["scenario", "check", str(tmp_path / "a.yaml")]) == 2


def test_a_stored_cluster_keeps_the_timer_of_a_part_that_is_left_out(tmp_path: Path) -> None:
    up(tmp_path, "--timer=job-sync-period=3s")
    assert up(tmp_path, "--without=controller-manager").timing.job_sync == 3
    with pytest.raises(UsageError, match="job-sync-period"):
        up(tmp_path, "--timer=job-sync-period=4s")


def test_a_running_cluster_needs_the_timers_of_the_scenario(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match=f"needs `up --timer {GRACE}=5s`"):
        check_supported(scenario({GRACE: 5}), "proc", up(tmp_path, f"--timer={GRACE}=6s"))
    check_supported(scenario({GRACE: 5}), "proc", up(tmp_path, f"--timer={GRACE}=5s"))


@pytest.mark.parametrize("profile", PROFILES)
def test_a_cluster_keeps_its_timers_until_they_are_reset(profile: str, tmp_path: Path) -> None:
    plain = up(tmp_path, f"--profile={profile}")
    assert plain.timers == {}
    first = up(tmp_path, *as_options({GRACE: "90s", "nodeLeaseDurationSeconds": 8, **ELECTION_TIMERS}))
    assert up(tmp_path) == up(tmp_path, f"--profile={profile}") == first == Setup.decode(Setup(first).encode()).spec
    second = up(tmp_path, *as_options(dict.fromkeys(["nodeLeaseDurationSeconds", *ELECTION_TIMERS], "default")))
    assert second.timing == replace(plain.timing, node_monitor_grace=90)
    assert up(tmp_path, "--timer=none") == plain


def test_another_profile_keeps_the_timers(tmp_path: Path) -> None:
    up(tmp_path, f"--timer={GRACE}=20s")
    assert up(tmp_path, "--profile=kubernetes").timing == replace(PROFILES["kubernetes"], node_monitor_grace=20)


@pytest.mark.parametrize(
    ("words", "files"),
    [
        ((), (SPEC,)),
        ((), (SPEC, SPEC_COPY)),  # `node add` has written both files since
        (("--profile=kubernetes",), (SPEC,)),
    ],
)
def test_an_edit_is_not_undone(words: tuple[str, ...], files: tuple[str, ...], tmp_path: Path) -> None:
    before = up(tmp_path, *words)
    edit(tmp_path, *files, node_monitor_grace=40)
    with pytest.raises(UsageError, match=f"keep it with `--timer {GRACE}=40s`"):
        up(tmp_path, *words)
    assert load_spec(tmp_path).timing.node_monitor_grace == 40
    assert up(tmp_path, *words, f"--timer={GRACE}=40s").timing.node_monitor_grace == 40
    edit(tmp_path, *files, node_monitor_grace=41)
    with pytest.raises(UsageError, match="edited to 41"):
        up(tmp_path)
    assert up(tmp_path, f"--timer={GRACE}=default") == before


def test_an_edit_under_the_profile_kubernetes_is_obeyed(tmp_path: Path) -> None:
    up(tmp_path, "--profile=kubernetes")
    edit(tmp_path, node_monitor_grace=70)
    assert up(tmp_path).timing.node_monitor_grace == 70


def test_the_folder_of_an_earlier_release_has_no_edit(tmp_path: Path) -> None:
    data = asdict(ClusterSpec(runtime="simulated", subnet=9))
    data["timing"] = dict(list(data["timing"].items())[:26])
    (tmp_path / SPEC).write_text(json.dumps(data))
    old = load_spec(tmp_path)
    assert up(tmp_path).timing == FAST.for_workers(3)
    save_spec(tmp_path, old)  # as a restore does, with the defaults of the fields that it lacked
    assert up(tmp_path).timing == FAST.for_workers(3)


def test_nothing_derived_replaces_a_timer(tmp_path: Path) -> None:
    spec = up(tmp_path, *as_options({**ELECTION_TIMERS, ELECTION: "1s"}))
    assert spec.timing == spec.timing.federated(1) == timers.timing_for("fast", spec.timers)
    assert {"election": 1, "patience": 1}.items() <= topology.store_config(spec).items()
    assert up(tmp_path, "--timer=none", "--timer=bookmark-period=1s").timing.idle_bookmark == 0


def test_a_federation_has_the_timers_in_every_cluster(tmp_path: Path) -> None:
    given = {"runtime": "simulated", "timers": {GRACE: "5s", **ELECTION_TIMERS}}
    plan = processes.plan(tmp_path / "hub", request.read(["east"], given))
    joining = topology.member_spec(plan.hub.spec, Member(), 10)
    for spec in (plan.hub.spec, plan.members["east"], joining):
        timing = topology.master_hosts(spec, 0)[1].spec.config["timing"]
        assert (timing["node_monitor_grace"], timing["leader_lease"], spec.timers[GRACE]) == (5, 3, 5)


def test_a_cluster_with_other_timers_cannot_join(tmp_path: Path) -> None:
    for name, words in (("hub", [f"--timer={GRACE}=5s"]), ("east", ["--subnet=10"])):
        (tmp_path / name).mkdir()
        up(tmp_path / name, *words)
    with pytest.raises(UsageError, match="has other timers"):
        asyncio.run(processes.spec_for_join(tmp_path / "hub", "east", Member()))


def test_the_real_programs_get_the_timers() -> None:
    given = {GRACE: "5s", HEARTBEAT: "100ms", ELECTION: "500ms", **ELECTION_TIMERS}
    spec = cluster_spec(scenario(given, engine="etcd", replace={"controller-manager": "upstream"}), SIM)
    configs = {host.name: host.spec.config for host in topology.placements(spec)}
    store, manager = (
        programs.Config(**{**configs[name], "timing": spec.timing}) for name in ("store-0", "controller-manager-0")
    )
    lease = programs.lease_seconds(spec.timing, load=8, early_losses=2)
    arguments = {
        *programs.etcd_command("store-0", store).arguments,
        *programs.manager_command(manager, lease).arguments,
    }
    wanted = {GRACE: "5000ms", HEARTBEAT: 100, ELECTION: 500, LEASE: "3000ms", DEADLINE: "2000ms", RETRY: "200ms"}
    assert {f"--{name}={value}" for name, value in wanted.items()} <= arguments
