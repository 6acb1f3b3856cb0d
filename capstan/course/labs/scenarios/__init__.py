"""Labs whose trials are scenarios with own hosts (docs/course/writing-a-lab.md).

The grader is that of all labs. A trial here is one request to the solution's process, which runs the scenario in the
simulator under the guards, and answers with the outcome of each check. The student's kinds of hosts run the hand-in.
The given kinds and the checks run the lab's own files.

In the grader's process:

fields       reads the trials of lab.yaml
marks        leaves the marked lines out of a reference
handed_out   finds the files that a student gets
preparing    reads a trial's scenario, and says which of its checks can earn points by themselves
trial        asks the solution's process, and turns its answers into failures
secrecy      keeps the hidden trials out of a grade
new_lab      makes a lab from a scenario

In the solution's process:

requests     has the values that pass between the two
mounting     mounts the files of a trial, and holds its runs to their limits
judging      judges each check of a run by itself
findings     searches, shrinks a failure, and explains it as steps and as a page
"""
