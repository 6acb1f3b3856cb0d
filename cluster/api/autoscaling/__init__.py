"""The group autoscaling: workloads that follow their load."""
