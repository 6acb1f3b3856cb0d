"""Where the modules and names of 0ca710d are today. `cluster/_moved.py` explains the rows."""

MOVED: dict[str, tuple[str, str]] = {
}  # fmt: skip
