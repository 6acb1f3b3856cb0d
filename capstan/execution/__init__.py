"""Carries out a scenario, in the simulator or on real processes. Start at `runner.py`.

The runner uses the faults of `capstan.nemesis` and the clients of `capstan.workloads`, which share a `context`.
`cluster_setup` prepares the run's cluster with the steps of `cluster_hosts` and `capstan.federation.execution`.
`register` is an experiment with a fixed plan, which no command runs: the simulator's benchmarks and the store's tests
do.

    conditions/      evaluates the conditions of `await` and `expect`
    recording/       observes the run, and writes its folder
    inspection/      observes the members of a simulated store from inside
    user_programs/   runs the user's own checks, rules and generators
"""
