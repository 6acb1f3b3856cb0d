"""The targets of faults as a scenario writes them, such as `leader:store` or `pods app=web`."""
