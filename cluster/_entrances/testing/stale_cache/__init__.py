"""Is an operator safe on a stale cache? What it does under faults of its watches, against what it does without."""
