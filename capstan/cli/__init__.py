"""The command line. `command_table.py` names all commands, and `main.py` turns errors into messages and exit statuses.

cluster/           the commands that start, show, break and stop a cluster
kubectl/           the commands that kubectl has too
store/             the command `store`
experiments/       `run`, `hunt`, `sweep`, `survive`, `why` and the other commands for experiments
course/            `lab` and `gym`
doctor/            the command `doctor`
tour, tour_parts/  the command `tour`
completion/        completes command lines in a shell
mistakes/          gives advice after a command line has failed
startup/           what `launch.py` does before a command runs
command_server/    a process that answers short commands without importing anew
"""
