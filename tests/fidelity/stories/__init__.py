"""Runs the same story, which is a script of faults and requests, on Kubernetes with three masters and on Capstan.

written        the stories that each provoke one reaction
drawn          draws stories from a seed
data_plane     draws the strikes of containers, kubelets and workers during an outage
workloads      the objects that stories create
faults         the faults, as values
run            what a story can do, in any world
on_kubernetes  the world of the real cluster
on_capstan     the worlds of the simulator and of Capstan's processes
calls          single requests to one apiserver, over HTTPS or over the bus
recorder       follows the objects through all apiservers at once
containers     observes what really runs and answers on each node
changes        reduces a run to the changes that a user sees, under names that are the same in every run
comparison     holds one run's changes against those of real runs
section        measures, keeps, compares and prints
ranges         counts the agreement over all kept stories and five seeds of the simulator
"""
