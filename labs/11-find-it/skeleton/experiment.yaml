# README.md explains the fields.
rule:
checks: [lost-writes]
faults: []
