"""What the messages on the bus said, for `logs --journal`, the live page and the report.

A journal has no bodies. `capture` gets them from running processes, and `replay` by repeating a simulated run. Both
keep them in memory, and give them out only through `body_text`, which applies `decoding` and then the filter
`Secrets`. `cluster_secrets` tells that filter the values of a running cluster.
`journal_view` reads the journals of chosen hosts, and `lines` puts each body beside its record.
`gym_rules` keeps the cause of an incident out of all these.
"""
