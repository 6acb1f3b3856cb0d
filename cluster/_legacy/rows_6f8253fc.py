"""Where the modules and names of 6f8253fc are today, apart from their move into wings. `names.py` explains the rows."""

MOVED: dict[str, tuple[str, str]] = {
    "cluster.controllers": ("", ""),
    "cluster.labs": ("", ""),
    "cluster.scheduler.spreading": ("cluster._kubernetes.scheduler.snapshot", ""),
    "cluster.testing": ("", ""),
    "nodes.proxy": ("", ""),
}  # fmt: skip
