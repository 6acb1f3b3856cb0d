"""Long-running requests: watch, logs, exec, attach and port-forward."""
