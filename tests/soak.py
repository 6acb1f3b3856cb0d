"""The long experiments and further cases that only `make soak` runs.

pytest runs them too if it is given no lane. Each line is a file and the beginnings of the names of its tests, without
`test_`. Above each group stands what `make test` runs in its place.
"""

LONG = """
# Of the shipped scenarios on real processes, retry-storm and its twin, names-of-yesterday and identity-forced stay.
proc/test_twins.py a_scenario_holds[service-while a_scenario_holds[late a_scenario_holds[zones a_scenario_holds[rollout
proc/test_twins.py a_twin_that_misses_does_not_hold[late a_twin_that_misses_does_not_hold[zones
proc/test_twins.py a_twin_that_misses_does_not_hold[rollout a_twin_that_misses_does_not_hold[names
proc/test_shipped_scenarios.py outcomes_on_real_processes_are_those_of_the_simulator[stale
proc/test_installed.py a_scenario_has_the_simulators_outcomes_on_real_processes

# One experiment on each of Redis, PostgreSQL and etcd stays.
proc/test_real_redis.py min_replicas_to_write
proc/test_real_postgres.py the_promoted_replica
proc/test_etcd_bugs.py a_watch_loses_a_delete

# Load and random faults on real processes. The simulator has the same experiments, and shorter ones stay in each file.
proc/test_nemesis.py the_store_is_linearizable_under_faults
proc/test_store_cli.py membership_changes_under_load
proc/test_hostile_clients.py requests_made_from_the_openapi_over_the_wire
proc/test_campaign_dask.py every_seed_has_one_result a_seed_that_kills_every_worker
proc/test_report_browser.py three_hundred_thousand_records
proc/testing/test_controllers.py a_careful_operator_holds_under_every_fault
kubectl/test_kills.py a_hundred_clients
kubectl/test_images.py walk_through[autoscaling

# Benchmarks are no part of the product. The tests of their arithmetic and the cheap benchmarks stay.
bench/test_commands.py a_benchmark_gives_rows_with_figures[api a_benchmark_gives_rows_with_figures[federation
bench/test_commands.py a_benchmark_gives_rows_with_figures[containers a_benchmark_gives_rows_with_figures[traffic
bench/test_commands.py a_benchmark_gives_rows_with_figures[failover a_benchmark_gives_rows_with_figures[soak
bench/test_table.py a_part_is_measured_by_the_real_command
bench/test_smoke.py loads_and_failovers raftos pysyncobj
bench/test_sim.py failing_seeds_repeat the_memory_of_a_whole_command
bench/test_hunt.py the_command_measures_a_named_bug
bench/test_api_comparison.py kubernetes_takes_the_same_load

# Every lab's reference is still graded, and the search and the mutants are tried on the cheaper labs.
cluster/course/labs/test_mutation.py a_sample_of_mutants_loses_points[13 a_sample_of_mutants_loses_points[15
cluster/course/labs/test_search.py the_search_alone_finds_a_mistake_within_its_default_bound[3-

# Further cases of experiments in the simulator. The easy incidents and a cheaper shrinking stay.
cluster/entrances/gym/test_incidents.py each_incident_shows_its_symptom_until_its_remedy[0-medium
cluster/entrances/gym/test_incidents.py each_incident_shows_its_symptom_until_its_remedy[0-hard
cluster/experiments/campaign/test_shrink.py a_planted_bug_of_raft_is_found_and_shrunk
"""
ROWS = [line.split() for line in LONG.splitlines() if line and not line.startswith("#")]
PREFIXES = tuple(f"tests/{file}::test_{name}" for file, *names in ROWS for name in names)
