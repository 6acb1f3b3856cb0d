"""Answers "does my application survive?" by writing ordinary scenarios for it, and reading their runs.

What the user gave
intake        makes an application of what a repository contains
application   the user's objects: workloads, Services, budgets and claims
nature        the signs that a workload keeps data, or must run alone
placement     where a pod may run
routes        where Ingresses, HTTPRoutes and webhooks lead
options       what the user has asked for and stated
settings      reads survive.yaml, with first_settings to write one
calls         the Services that a workload's settings name

The cluster of the runs
topology      its zones and nodes
disks         how far a claim's disk can follow its pod
stand_ins     the objects that are made elsewhere
staging       the objects as that cluster gets them, with pod_staging for the specs of pods

The runs
study         the order of everything, from the first run to the answer
bench         what a study needs of its surroundings
questions     the ways in which a Service might be asked
first_run     the run without faults
setup         what that run has found out
faults        what production does to an application, each as a timeline
trials        turns faults into scenarios, with as few runs as tell the workloads apart
parts         divides a simulated application into parts that cannot affect each other
exploration   runs the trials
neighbours    guards the other pods of a running cluster

What they show
observation   what is kept of a run
outcomes      judges one run
judging       turns the runs of the user's own command into cells
strips        the few numbers that a picture of a cell needs
harm          measures what a Service's clients suffered, in the time of production
yardsticks    keeps the phases of timers from deciding that
twins         finds the Services that only chance tells apart, with lending to give them one result
stalls        what a run has left unfinished, and why
causes        each cause with its evidence, its words and its mend
diagnosis     asks the causes about one trial
leads         collects what all trials have shown of each cause
proofs        tries the patches
mending       brings the patches together as one diff, and tries that
entrances     finds what takes each entrance down, and through which chain
grounds       how each result is known

The answer
findings      turns leads into findings, with identity for their names
gate          decides which findings fail a job, with baseline to read an earlier answer
groups        groups the findings by cause, and the Services by result
result        the answer, as values
wording       the answer in sentences, with gate_wording, phrases for lists and refusals for errors
screen        the answer on one screen of a terminal
layout        the whole answer for the terminal and as Markdown
page          the answer as one page, with service_map for its map
records       the answer as JSON and as JUnit XML, with sarif for a code host

Nothing here starts a run. That is the job of `cluster._entrances.admin.survive`.
"""
