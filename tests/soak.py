"""The long experiments and further cases that `make test` leaves out. pytest runs them if it is given no lane.

`make soak` runs them all, and CI a slice of those that have a record (tests/soak_slices.py).

Each line has a file, the beginning of a test's name without `test_`, and perhaps the beginnings of its cases. Above
each group stands what `make test` runs in its place.
"""

from pathlib import Path
from typing import NamedTuple

RECORD = Path(__file__).with_name("soak_durations.txt")
HEAD = "# CPU seconds, wall seconds, lane and test. `make soak-record` writes this, and CI draws only these tests.\n"

LONG = """
# The longest shipped scenarios. Their twins stay, and so do all other scenarios.
scenarios/test_shipped_scenarios.py a_shipped_scenario 0-lease-renewals 0-blind-autoscaler 0-raftos-under 0-job-behind
scenarios/test_shipped_scenarios.py a_shipped_scenario 0-two-writers 0-statefulset-on 0-api-overload 0-all-zones-lost
scenarios/test_shipped_scenarios.py a_shipped_scenario 0-thundering 0-stays-terminating 0-scaled-while 0-job-counted
scenarios/test_shipped_scenarios.py a_shipped_scenario 0-statefulset-out 0-split-brain] 0-missed-events 0-zone-lost
scenarios/test_shipped_scenarios.py a_shipped_scenario 0-cron-and-clocks 0-api-errors 0-node-lost-during 0-hub-lost
scenarios/test_shipped_scenarios.py a_shipped_scenario 0-statefulset-forced 0-crash-between 0-scheduler-split
scenarios/test_shipped_scenarios.py a_shipped_scenario 0-controller-manager-paused 0-lying-apiserver
scenarios/test_shipped_scenarios.py a_shipped_scenario 0-daemonset-flapping 0-member-returns 0-master-lost

# The longest twins. Their scenarios stay.
scenarios/test_twins.py a_twin_that_misses node-drained workers-join kubelet-crash service-from

# Each check keeps a planted bug, and each seed that has shown an error stays.
zoo/test_search.py the_check_finds stale-list namespace-let-go watch-resumes-late bookmark-ahead delete-without-uid
zoo/test_search.py the_check_finds no-expectations takes-over unready-first endpoints-of endpoints-never relist-not
zoo/test_search.py the_check_finds toleration-seconds woken-not goes-back finalizer-goes forbid-forgotten orphans-run
zoo/test_search.py the_check_finds binding-not retain-ignored ephemeral-claim ttl-from detached-in
zoo/test_search.py no_violation_without schedules ordinals rollouts-0 jobs leaders daemons watching loads outages
zoo/test_search.py no_violation_without lost-clusters services cut-members scaling pinned renewals
zoo/test_search.py no_violation_without families evictions registers claims puzzle disks

# On real processes, retry-storm and its twin stay.
proc/test_twins.py a_scenario_holds service-while late zones rollout names
proc/test_twins.py a_twin_that_misses late zones rollout names
proc/test_shipped_scenarios.py outcomes_on_real_processes
proc/test_installed.py a_scenario_has_the_simulators_outcomes_on_real_processes
proc/test_runs.py on_a_cluster_that_is_up_it_heals
proc/test_runs.py many_faults_take_effect

# A sample of the mutants of experiments stays, in the simulator.
scenarios/test_mutants.py an_experiment_is_violated
proc/test_mutants.py an_experiment_is_violated
proc/test_mutants.py a_mutant_gives
proc/test_mutants.py a_database_that_syncs

# The tests of real applications and of etcd as the store stay, and so does one run of a hunt in Redis.
proc/test_real_redis.py a_master_that_is_cut_off
proc/test_etcd_linearizable.py registers_are_linearizable
proc/test_real_redis.py min_replicas_to_write
proc/test_real_postgres.py the_promoted_replica
proc/test_real_postgres.py read_committed_has_read_skew
proc/test_real_etcd.py a_leader_that_is_cut_off
proc/test_real_clusters.py mongodb
proc/test_real_clusters.py consul
proc/test_real_clusters.py erlang
proc/test_etcd_bugs.py a_watch_loses_a_delete
proc/test_etcd_cluster.py the_default_workload_while
proc/test_upstream.py members_of_etcd_are_hosts
proc/test_upstream.py kubernetes_own_scheduler

# Power cuts on real databases. A short sweep over the program that renames a file stays.
proc/volumes/test_real_programs.py only_the_unsafe_setting
proc/volumes/test_real_programs.py a_sweep_ends_at
proc/volumes/test_real_programs.py a_crash_point_can_end
proc/volumes/test_hunt.py a_finding_is_a_scenario

# The states of a record. One finding with its bundle stays.
proc/volumes/test_crash_states.py each_bug_is_found
proc/volumes/test_crash_states.py no_twin_is_blamed
proc/volumes/test_crash_states.py a_client_in_the_pod
proc/volumes/test_crash_states.py what_cannot_be_judged

# Hunts for what replicas have not stored.
proc/volumes/test_durability_hunt.py a_member_that_forgets
proc/volumes/test_durability_hunt.py a_right_member

# Experiments on an operator. The webhook that is cut off stays, and the simulator has the holders of Leases.
proc/test_operator_scenarios.py a_second_replica
proc/test_operator_scenarios.py nothing_is_reconciled
proc/test_operator_scenarios.py a_webhook_that_is_cut_off private
proc/test_operator_scenarios.py a_webhook_that_fails_open

# Hunts on real containers. One run of a hunt in Redis stays.
proc/test_shelf.py a_weak_setting
proc/test_shelf.py a_safe_setting
proc/test_real_hunt_dask.py a_whole_hunt
proc/test_real_hunt_dask.py the_run_of_a_killed_worker
proc/test_real_hunt_dask.py runs_go_side_by_side
proc/test_real_hunt_dask.py survive_has_its_runs
proc/test_real_hunt_dask.py a_worker_that_cannot

# Each flawed application with its twin under all faults. One fault for each flaw stays, in the simulator, and the
# call without a timeout on real containers.
cluster/experiments/survival/test_flaws.py all_faults_show
cluster/experiments/survival/test_flaws.py the_kept_scenario blocking-budget
proc/test_survive.py all_faults_on_real
proc/test_survive.py a_flaw_of_a_program liveness address

# A team's own traffic and its gate. A judge that fails without a fault stays, and a known outage.
proc/test_survive_traffic.py a_hook_spares
proc/test_survive_traffic.py the_judges_exit_status
proc/test_survive_traffic.py a_judge_that_does_not_pass hangs
proc/test_survive_traffic.py a_call_without_a_timeout
cluster/entrances/cli/test_survive_gate.py a_changed_workload
proc/test_other_machines.py the_workflow_fails_unless known

# Diffs that need many renderings or a study. Those of plain files, of an overlay and of a chart's values stay.
cluster/entrances/test_survive_diff.py a_study_proves
cluster/entrances/test_survive_diff.py a_patch_that_the_overlay_overrides

# Further studies of `survive`. A lost node, a hang, an upgrade and a rollout that stalls stay.
cluster/experiments/survival/test_flaws.py a_fault_shows_its_flaws power zone drain rollout
cluster/experiments/survival/test_outages.py a_rollout_that_does_not_end
cluster/experiments/survival/test_outages.py a_grace_period_that_outlasts
cluster/experiments/survival/test_outages.py chance_does_not_tell
cluster/experiments/survival/test_outages.py an_upgrade_meets
cluster/experiments/survival/test_outages.py with_all_patches
cluster/experiments/survival/test_flaws.py a_spread_that_counts
proc/test_ui.py survive_is_stopped

# All cells of a seed against those of Kubernetes. Nine cells stay.
fidelity/test_simulator.py a_few_applications kill
fidelity/test_simulator.py all_cells

# Twelve published bugs of operators, their twins, and operators in pods. One trial of each class stays.
proc/testing/test_published_bugs.py a_bug_is_found
proc/testing/test_published_bugs.py a_twin_holds
proc/testing/test_published_bugs.py an_operator_in_a_pod

# Runs that follow the advice to use the private network. The tests of that network itself stay.
proc/test_pod_network_advice.py survive_names
proc/test_pod_network_advice.py run_names

# Load and random faults. The simulator has such experiments too, and shorter ones stay beside them.
proc/test_nemesis.py the_store_is_linearizable_under_faults
proc/test_store_cli.py membership_changes_under_load
proc/test_store_cli.py backup_under_load
proc/test_store_cli.py clients_follow_when_all
federation/test_mixed.py mixed_faults_after_the_loss
proc/test_durability.py an_apiserver_that_is_killed
proc/test_hostile_clients.py requests_made_from_the_openapi_over_the_wire
proc/test_hostile_clients.py an_impossible_pod
proc/test_campaign_dask.py every_seed_has_one_result
proc/test_campaign_dask.py a_seed_that_kills_every_worker
proc/test_campaign_dask.py workers_with_another
proc/test_report_browser.py three_hundred_thousand_records
proc/testing/test_controllers.py a_careful_operator_holds_under_every_fault
kubectl/test_kills.py a_hundred_clients
federation/test_mixed.py the_loss_of_the_hub_alone
cluster/kubernetes/apiserver/rest/http2/test_session.py bodies_arrive_whole 1 2
differential/test_sample.py every_difference_is_listed create update status read
differential/test_sample.py versions_and_forms without_a_webhook
scenarios/test_controlplane.py any_process_crashes_every_second

# The long walks through pages of the manual. Run them when you change such a page. The tour stays.
proc/test_getting_started.py the_commands_do
proc/test_tutorial.py the_shop_fails_for_the_reason_on_the_page
proc/test_tutorial.py survive_finds_the_flaws_of_its_guide
proc/test_tutorial.py the_shop_runs_on_a_cluster
proc/test_hunt_guide.py the_rollout_of_the_shrunk
proc/volumes/test_guide.py a_power_cut_loses
proc/test_ui.py cut_the_leader_off_and_leave
test_docs.py survive_prints_what_the_readme_shows
proc/test_hunt_guide.py the_first_seed_finds
proc/volumes/test_guide.py nothing_is_lost
proc/test_python_page.py example 0 2 3 5 6 7
proc/test_ui.py survive_ends_with_a_table
proc/test_python_page.py a_cluster_of_processes_is_asked
proc/test_strike.py an_experiment_runs_under_the_real_chaos_toolkit
proc/test_gym.py a_round_from_the_unannounced_strike
kubectl/test_images.py walk_through autoscaling
kubectl/test_kubectl.py the_walk_throughs_of_the_documentation
kubectl/test_volumes.py the_walk_through_of_the_documentation
kubectl/test_lab_up.py kubectl_runs_on_solutions
clients/test_kopf.py an_operator_outlives

# The pod network `private`. Its traffic, its leaks, the Ingress, names and ten pods that come and go stay.
kubectl/test_dns.py services_members private
kubectl/test_dns.py helms_own_chart private
kubectl/test_dns.py cut_off_it_answers private
kubectl/test_addons.py services_and_their_names private
kubectl/test_addons.py tls_by_name private
kubectl/test_addons.py a_load_balancer_with_the_policy private
kubectl/test_addons.py policies_close private
kubectl/test_addons.py a_foreign_watch private
proc/test_traffic_scenarios.py a_cut_between_workers private
proc/test_traffic_scenarios.py a_connection_counts private
proc/test_private_leaks.py so_is_one_from_a_process
proc/test_private_network.py pods_that_come_and_go 500
proc/test_calls_into_cluster.py the_proxy_passes_every_method private
proc/test_calls_into_cluster.py a_partition_reaches private-machine loopback-machine
proc/test_private_network.py two_clusters
proc/test_private_network.py an_admission_webhook
proc/test_private_network.py a_data_path_that_was_killed
proc/test_private_network.py all_containers_of_a_pod
proc/test_traffic.py a_stopped_data_path private
proc/test_traffic.py a_data_path_that_is_back private
proc/test_traffic.py a_cut_holds private-loss
proc/test_private_network.py a_restarted_kubelet

# Benchmarks are no part of the product. The tests of their arithmetic and the cheap benchmarks stay.
bench/test_commands.py a_benchmark_gives_rows api federation containers volumes traffic failover soak
bench/test_commands.py a_benchmark_gives_rows commands store idle links sim workloads dns
bench/test_smoke.py pysyncobj
bench/test_table.py a_part_is_measured_by_the_real_command
bench/test_smoke.py loads_and_failovers
bench/test_smoke.py raftos
bench/test_smoke.py soak
bench/test_smoke.py idle_counts
bench/test_survive.py the_shop_on_real_containers
bench/test_survive.py the_shop_and_its_copies
bench/test_sim.py failing_seeds_repeat
bench/test_sim.py the_memory_of_a_whole_command
bench/test_hunt.py the_command_measures_a_named_bug
bench/test_api_comparison.py kubernetes_takes_the_same_load
bench/test_api_comparison.py without_kubernetes_programs

# The examples of the Python page stay as scripts. The installed package still runs, and `.ci/run` makes the tour.
proc/test_python_page.py the_examples_work_inside
proc/test_installed.py the_tour_passes
proc/test_installed.py the_engines_are_compared
proc/test_installed.py a_campaign_has_workers
proc/test_tour.py sigterm_ends tour-15
proc/test_first_commands.py the_tour_leaves_its_folder
proc/test_state_folder.py what_a_command_leaves federation hunt

# Other systems than Linux. The simulated tour and the refusals of `up` and `run` stay.
proc/test_without_linux.py real_processes_are_refused tour
proc/test_without_linux.py the_rest_works failures run
proc/test_simulated_tour.py a_machine_that_keeps_its_power
proc/test_real_applications.py without_namespaces_up_falls_back
proc/test_traffic_scenarios.py without_seccomp

# Large pages in Chromium. The pages of small runs stay.
proc/test_report_browser.py a_large_cluster_has_counts
proc/test_report_browser.py many_faults_do_not_make

# Further stories for kubectl and further challenges of Maelstrom. One of each kind stays.
kubectl/test_kubectl.py every_command_shows looking jobs measuring logging statefulsets sets recent roles batch
kubectl/test_kubectl.py every_command_shows nodes
proc/maelstrom/test_challenges.py a_right_node_passes 3c 3d 3e 5b 6b
proc/maelstrom/test_challenges.py the_zip_for_gradescope

# The Secrets in the records of a run stay, which a hunt and a campaign keep in the same way.
proc/test_secrets_in_records.py a_hunt_writes
proc/test_secrets_in_records.py a_campaign_keeps

# Labs 1, 2 and 6 to 11 are graded whole, and the search and the mutants are tried on the cheaper labs.
cluster/course/labs/test_course.py the_lab_grades_fairly 03 04 05 12 13 14 15
cluster/course/labs/test_mutation.py a_sample_of_mutants 05 12 13 14 15
cluster/course/labs/test_raft_labs.py an_unusual_raft_keeps votes polls few two pipelines probes
cluster/course/labs/test_package.py students_install
cluster/course/labs/test_sweep.py another_design_passes
cluster/course/labs/test_search.py the_search_alone_finds_a_mistake 3-

# Further cases in the simulator. The easy incidents, a cheaper shrinking and the divided workload stay.
cluster/entrances/gym/test_incidents.py each_incident_shows_its_symptom 0-medium 0-hard
cluster/experiments/campaign/test_shrink.py a_planted_bug_of_raft_is_found_and_shrunk
federation/test_data_protection.py scaling_to_zero_and_back duplicated

# Lost nodes. The other profile stays, and so do three other ways out.
scenarios/test_failover.py nothing_is_evicted_while_all kubernetes
scenarios/test_lost_node.py a_lost_node_under_every_workload node
"""
ROWS = [line.split() for line in LONG.splitlines() if line and not line.startswith("#")]
ROWS_OF_FILE = {f"tests/{file}": [row for row in ROWS if row[0] == file] for file, *_ in ROWS}


class Cost(NamedTuple):
    """The seconds that a listed test took in a pytest of its own."""

    cpu: float
    wall: float
    lane: str
    test: str


def matches(row, nodeid):
    file, name, *cases = row
    test, _, case = nodeid.partition("[")
    return test.startswith(f"tests/{file}::test_{name}") and (not cases or case.startswith(tuple(cases)))


def is_long(nodeid):
    return any(matches(row, nodeid) for row in ROWS_OF_FILE.get(nodeid.partition("::")[0], ()))


def recorded():
    """Returns the cost of each test that has passed in its last recorded run, by its name."""
    rows = (line.split(" ", 3) for line in RECORD.read_text().splitlines() if not line.startswith("#"))
    return {test: Cost(float(cpu), float(wall), lane, test) for cpu, wall, lane, test in rows}


def write(costs):
    lines = [f"{cpu:.1f} {wall:.1f} {lane} {test}\n" for cpu, wall, lane, test in sorted(costs, key=lambda c: c.test)]
    RECORD.write_text(HEAD + "".join(lines))
