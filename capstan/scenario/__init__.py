"""The scenario language: a YAML file is read into frozen values that run in both worlds.

`model` is what a scenario is made of; `sections` (its parts) and `actions` (what its timeline may do) are the tables of
the language. `files.load` reads a file of any format, and `reader` our own. `semantics` finds what cannot work before a
run, and `writer` writes a scenario again. `user_workloads` is the model of the workloads among a user's objects.
`capstan.execution` runs scenarios.

    targets/           the targets of faults, and which of them each action takes
    conditions/        the conditions of `await` and `expect`, and what they may observe
    cluster_options/   what a scenario says of its cluster, also with another engine or other programs
    workloads/         the options of its workloads
    importers/         reads the files of Chaos Mesh, Litmus and Chaos Toolkit, and recognises Krkn's
    generated/         makes the JSON schema and the reference tables
"""
