"""Faults as rules, the same in both worlds. `ruleset` decides whether a message is dropped, delayed or repeated.

rules, ruleset     what each rule makes of one message, and the verdict of all rules in force
hindrances         records what the rules have hit
disk_faults        slow and failing syncs
power              what a power cut does to the volumes of containers
api_faults         faults on an apiserver's requests and watches
container_rules    faults on containers
node_rules         the faults that a kubelet applies itself
protocol_rules     faults on the DNS lookups and HTTP messages of pods
held/              the record of the faults in force, which holds hosts down or paused

`capstan/nemesis` turns a scenario's actions, such as a partition, into these rules.
"""
