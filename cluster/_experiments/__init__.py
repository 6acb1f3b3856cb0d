"""Breaking a cluster on purpose, and judging what happened. A run passes through these parts in their order:

scenario    reads and validates a scenario file
execution   carries it out: the runner, the faults of `nemesis` and the clients of `workloads`
history     the record of a run, and its files
checkers    judges that record
why         follows the components' decisions back to a fault
report      words and draws the verdict

The others make many runs:

controls    repeats an experiment with one mechanism switched off, to see whether its checks can fail
hunt        draws the faults of a scenario from a seed
search      plans the runs of a hunt in the user's own hosts, from what earlier runs have reached
campaign    plays many seeds, of one scenario or of the variants of a sweep, and shrinks what they find
failures    computes the table of single and double losses
"""
