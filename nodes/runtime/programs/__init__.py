"""Programs that run for images. `main(argv) -> int` of each module runs in a process of its own, with the container's
environment (CAPSTAN_POD_IP, HOSTNAME, HOME) and its output in the container's log."""
