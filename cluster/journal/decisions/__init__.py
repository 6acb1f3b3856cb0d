"""What a component has decided, and on what grounds. `capstan why` follows these records back to a fault.

A pure core returns a `Decision` with its plan, and the shell passes it to `record`. A decision names its triggers as
values, and only those link it to earlier records. The modules `*_words` have a sentence for each rule.
"""
