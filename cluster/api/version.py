"""The version of Kubernetes whose API is served."""

MAJOR, MINOR = "1", "37"
RELEASE = f"v{MAJOR}.{MINOR}.0"
