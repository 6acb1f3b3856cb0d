"""The group apps: workloads that keep pods running."""
