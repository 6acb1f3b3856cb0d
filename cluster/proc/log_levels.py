"""The levels of the processes' log lines, which the options of a cluster name without loading the log itself."""

LEVELS = ("debug", "info", "warning", "error")
