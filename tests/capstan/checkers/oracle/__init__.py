"""An oracle for the checks: drawn runs of the unchanged cluster, naive computations, and planted violations."""
