"""The fork server and the supervisor: they start, watch and end the processes of a cluster, and its containers.

supervisor, registry               starts, kills and pauses hosts; its records of hosts and machines
control_server, control_protocol   the socket on which commands reach the supervisor
broadcast                          sends faults and addresses to all processes
held_faults, stored_faults         keep the record of the faults in force, and see to those that are in the store
fork_server, fork_client           the parent of every process, and the supervisor's connection to it
prefork, template, spawn           start processes early, from a template, or without a fork
containers/                        starts, limits and reaps containers

The docstring of `cluster.proc` draws the process tree.
"""
