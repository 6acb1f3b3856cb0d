"""What a cluster is made of, as values: its spec, its timers, its addresses and the names of its hosts."""
