"""The scenario language: a YAML file is read into frozen values that run in both worlds.

`model` is what a scenario is made of; `sections` (its parts), `actions` (what its timeline may do), `target` and
`condition_subjects` (what may be observed) are the tables of the language. `files.load` reads a file of any format:
`reader` our own, `chaosmesh` and `chaostoolkit` those of others; `krkn` only recognises that tool's.
`semantics` and `target_semantics` find what cannot work before a run, and `target_kinds` says which targets each
action takes; `writer` writes a scenario again, and `components` does so with another engine or other programs;
`generated` makes the JSON schema and the reference tables. `user_workloads` is the model of the workloads among a
user's objects. `capstan.execution` runs scenarios.
"""
