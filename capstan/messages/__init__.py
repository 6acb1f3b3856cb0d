"""What the messages on the bus said, for `logs --journal`, the live page and the report.

A journal has no bodies. `capture` gets them from running processes. `run_bodies` takes those that a simulated run has
kept, or has `replay` repeat the run. Both give them out only through `body_text`, which applies `decoding` and then
the filter `Secrets`. `cluster_secrets` tells that filter the values of a running cluster.
`journal_view` reads the journals of chosen hosts, and `lines` puts each body beside its record.
`gym_rules` keeps the cause of an incident out of all these.
"""
