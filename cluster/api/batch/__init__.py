"""The group batch: workloads that run to completion."""
