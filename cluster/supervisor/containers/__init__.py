"""The fork server's part for containers: it starts, limits, faults and reaps them, and keeps their logs."""
