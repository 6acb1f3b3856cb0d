"""Labs whose trials are scenarios with own hosts (docs/course/writing-a-lab.md).

The grader is that of all labs. A trial here is one request to the worker, which runs the scenario in the simulator and
answers with the outcome of each check. The given kinds of hosts and the checks run there, from the lab's own files.
The student's code never does: each start of one of their hosts is a process of its own.

In the grader's process:

fields       reads the trials of lab.yaml
marks        leaves the marked lines out of a reference
handed_out   finds the files that a student gets
preparing    reads a trial's scenario, and says which of its checks can earn points by themselves
trial        asks the worker, and turns its answers into failures
secrecy      keeps the hidden trials out of a grade
new_lab      makes a lab from a scenario

In the worker:

requests     has the values that pass between the two
mounting     mounts the files of a trial, and holds its runs to their limits
judging      judges each check of a run by itself
findings     searches, shrinks a failure, and explains it as steps and as a page
remote_host  stands in the simulator for one start of a student's host, and checks all that it asks for

In the process of such a start:

turns         has the words in which it takes turns with the simulator
host_process  runs the student's function, and reports what it does
"""
