"""Reads and checks what a scenario says of its cluster: hosts, components, timers and latencies."""
