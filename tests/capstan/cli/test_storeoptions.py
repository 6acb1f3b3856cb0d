"""`up --store-option`: names as in scenario files, values that members would start with, kept with the cluster."""

import dataclasses
from pathlib import Path

import pytest

from capstan.connection.cluster_folder import load_spec, save_spec
from capstan.lifecycle.options.options import defaults, from_words, make_spec, simulated_spec, with_saved_flags
from capstan.lifecycle.options.store_options import check_options, describe_repairs, options_of
from capstan.scenario.sections import STORE_OPTIONS
from cluster.base.errors import UsageError
from cluster.config.spec import PROFILES, ClusterSpec, Timing, parse
from cluster.topology import store_config
from store.config import Config


def test_names_and_values() -> None:
    assert options_of(["keepSeconds=1h", "snapshot_entries=100"]) == {"keep_seconds": 3600.0, "snapshot_entries": 100}
    assert set(STORE_OPTIONS) <= {field.name for field in dataclasses.fields(Config)}


def test_all_are_reported() -> None:
    told = (Path(__file__).parents[3] / "docs/reference/engines.md").read_text()
    for name in STORE_OPTIONS:
        first, *rest = name.split("_")
        assert f"`{first}{''.join(map(str.capitalize, rest))}`" in told


@pytest.mark.parametrize(
    ("word", "said"),
    [
        ("keepSecond=1h", "no option 'keepSecond'; did you mean 'keep_seconds'"),
        ("members=a", "no option 'members'"),
        ("preVote=0", "preVote='0' is not true or false"),
        ("keepSeconds", "keepSeconds has no value"),
        ("keepSeconds=soon", "keepSeconds: 'soon' is not a duration"),
        ("snapshotEntries=1.5", "snapshotEntries='1.5' is not a whole number"),
        ("snapshotEntries=0", "snapshot_entries=0 is not possible; more than 0"),
        ("election=60ms", "the election timeout of 0.06s is shorter than two heartbeats of 0.05s"),
    ],
)
def test_others_are_refused(word: str, said: str) -> None:
    with pytest.raises(UsageError) as caught:
        check_options(ClusterSpec(store_options=options_of([word])))
    assert f"--store-option: {said}" in str(caught.value).replace("the store has ", "")


def test_only_our_own_raft_has_them() -> None:
    with pytest.raises(UsageError, match="none but with engine raft"):
        ClusterSpec(engine="eventual", store_options={"keep_seconds": 1.0})


def test_flags_reach_the_members_of_a_stored_cluster(tmp_path: Path) -> None:
    words = ["preVote=false", "blockingSync=true", "snapshotEntries=1"]
    save_spec(tmp_path, ClusterSpec(store_options=options_of(words)))
    config = parse(Config, store_config(load_spec(tmp_path)))
    assert (config.pre_vote, config.blocking_sync, config.snapshot_entries) == (False, True, 1)


def test_a_cluster_keeps_them(tmp_path: Path) -> None:
    spec = ClusterSpec(store_options={"keep_seconds": 60.0})
    assert store_config(spec)["keep_seconds"] == 60.0
    save_spec(tmp_path, spec)
    assert load_spec(tmp_path).store_options == {"keep_seconds": 60.0}
    flags = {"masters": 3, "workers": 3, "engine": "raft", "profile": "fast", "runtime": "process", "zones": ""}
    given = make_spec(
        tmp_path, **with_saved_flags(tmp_path, {**flags, "subnet": 0, "store_options": {}, "etcd": ""}, [])
    )
    assert given.store_options == {"keep_seconds": 60.0}


@pytest.mark.parametrize(("given", "timing"), [([], Timing()), (["profile"], PROFILES["kubernetes"])])
def test_a_cluster_keeps_its_times_until_it_is_given_its_profile_again(given, timing, tmp_path: Path) -> None:
    save_spec(tmp_path, ClusterSpec(profile="kubernetes", timing=Timing()))
    flags = {"masters": 3, "workers": 3, "engine": "raft", "profile": "kubernetes", "runtime": "process", "zones": ""}
    flags |= {"subnet": 0, "etcd": ""}
    assert make_spec(tmp_path, **with_saved_flags(tmp_path, flags, given)).timing == timing


def test_a_whole_cluster_gets_raftos_with_its_repairs_and_the_usual_profile() -> None:
    spec = simulated_spec({"store": "raftos"})
    assert (spec.engine, spec.profile) == ("raftos-repaired", "fast")


def test_up_names_a_repair_that_is_off() -> None:
    assert "with all its repairs" in describe_repairs(simulated_spec({"store": "raftos"}))
    spec = ClusterSpec(engine="raftos-repaired", store_options={"confirm_reads": False, "syncs": True})
    assert describe_repairs(spec).startswith("warning: the store runs on raftos without confirmReads, ")


def test_a_cluster_on_the_published_raftos_gets_the_repairs_at_its_next_start(tmp_path: Path) -> None:
    save_spec(tmp_path, ClusterSpec(engine="raftos", profile="kubernetes"))
    for given in ([], ["engine"]):
        flags = with_saved_flags(tmp_path, {"engine": "raftos" if given else "raft", "profile": "fast"}, given)
        assert (flags["engine"], flags["profile"]) == ("raftos-repaired", "kubernetes")


@pytest.mark.parametrize(
    ("engine", "option", "problem"),
    [
        ("raft", "oneVote=false", "engine raft has no option 'oneVote'"),
        ("raftos", "patience=2", "engine raftos-repaired has no option 'patience'"),
        ("raftos", "election=10ms", "shorter than two heartbeats"),
        ("raftos", "majority=2", "is not true or false"),
    ],
)
def test_an_option_that_the_engine_cannot_honour_is_refused(tmp_path: Path, engine, option, problem) -> None:
    with pytest.raises(UsageError, match=problem):  # noqa: PT012
        given = from_words(["--store", engine, "--store-option", option, "--runtime", "simulated"])
        make_spec(tmp_path, **with_saved_flags(tmp_path, defaults() | given, list(given)))
