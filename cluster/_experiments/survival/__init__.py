"""Answers "does my application survive?" by writing ordinary scenarios for it, and reading their runs.

application   the user's objects: workloads, Services, budgets and claims
staging       the cluster that fits them, and the objects as that cluster gets them
questions     the ways in which a Service might be asked
setup         the options, and what the run without faults has found out
faults        what production does to an application, each as a timeline
trials        turns faults into scenarios, with as few runs as tell the workloads apart
first_run     reads the run without faults
observation   what is kept of a run
harm          measures what a Service's clients suffered, in the time of production
diagnosis     finds the causes of a harm
mends         words each cause, and writes its patch
study         the order of all that, from the first run to the proof of the patches
result        the answer, as values
wording       the answer for the terminal and as Markdown
records       the answer as JSON and as JUnit XML

Nothing here starts a run. That is the job of `cluster._entrances.admin.survive`.
"""
