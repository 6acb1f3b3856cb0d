"""Starts a Kubernetes-shaped cluster on this machine, and lets you break it.

    python3 launch.py tour      starts a cluster, partitions it, lets it fail over, and stops it
    python3 launch.py up        starts a cluster that stays up until `down`
    python3 launch.py --help    lists the other commands

`up` starts a supervisor, which starts 19 processes (cluster/topology.py):

    3 masters, each with    a member of the store, which Raft replicates    store
                            an apiserver                                    cluster/apiserver
                            a controller manager                            cluster/controllers
                            a scheduler                                     cluster/scheduler
    3 workers, each with    a kubelet, which runs the pods                  nodes/kubelet
                            a kube-proxy                                    nodes/proxy
    1 balancer              through which kubectl reaches an apiserver      cluster/balancer

They exchange msgpack over ZeroMQ (cluster/bus/zeromq). Each message passes the fault rules, so `partition`
can cut any link. `kill`, `pause` and `poweroff` act on the processes themselves.
"""

# A Python as old as 3.6 must be able to read this file, to say that it is too old.
import os
import shlex
import sys
from contextlib import suppress

_ROOT = os.path.dirname(os.path.realpath(__file__))
_VENV = os.path.abspath(os.environ.get("CAPSTAN_VENV") or os.path.join(_ROOT, ".venv"))
_OLDEST_PYTHON = (3, 15)


def main() -> None:
    """Runs one of the commands in capstan/cli. The installed program `capstan` begins here."""
    _exit_on_windows()
    _exit_if_python_is_old()  # as in a `.venv` from before a `git pull`
    _find_source()
    from capstan.cli.startup import process

    process.configure_python()
    process.exit_if_served(sys.argv[1:])  # a running cluster answers `get`, `isolate` and their like sooner
    process.run_command(sys.argv[1:])


def _run_as_script() -> None:
    """Runs a command with a Python that has the libraries. In a new clone, it first installs them into `.venv`."""
    _exit_on_windows()
    _leave_old_python(sys.argv[0])
    _find_source()
    from capstan.cli.startup import interpreter, process

    process.remember_typed_name()
    if not interpreter.ensure_libraries(_VENV, may_postpone=interpreter.is_repeatable(sys.argv[1:])):
        with suppress(ImportError):  # only then does the command need what a `git pull` has brought
            process.configure_python()
            process.run_command(sys.argv[1:], raises_import_errors=True)
        interpreter.ensure_libraries(_VENV)
    main()


def _exit_on_windows() -> None:
    if sys.platform == "win32":
        from runpy import run_path  # a Python that is too old cannot import the package, and a newer one is no help

        print("error:", run_path(os.path.join(_ROOT, "cluster", "base", "windows.py"))["REFUSAL"], file=sys.stderr)
        sys.exit(2)


def _leave_old_python(*program: str) -> None:
    """Returns if this Python is new enough. Otherwise it runs `program` in the `.venv` of a newer one, or exits."""
    python = os.path.join(_VENV, "bin", "python")
    if sys.version_info < _OLDEST_PYTHON and not _runs_in_venv() and os.access(python, os.X_OK):
        os.environ["CAPSTAN_TYPED_AS"] = f"{os.path.basename(sys.executable)} {shlex.quote(sys.argv[0])}"
        os.execv(python, [python, *program, *sys.argv[1:]])
    _exit_if_python_is_old()


def _exit_if_python_is_old() -> None:
    if sys.version_info >= _OLDEST_PYTHON:
        return
    needed = ".".join(map(str, _OLDEST_PYTHON))
    found = f"{sys.executable} is Python {sys.version.split()[0]}"
    sources = f"from python.org, or by `uv python install {needed}`"
    if _runs_in_venv():
        remedy = f"remove {_VENV}, and run `python{needed} launch.py tour` (get that Python {sources})"
    else:
        remedy = f"get it {sources}, and run `python{needed} launch.py tour` or `make test PYTHON=python{needed}`"
    print(f"error: Capstan needs Python {needed} or later, and {found}; {remedy}", file=sys.stderr)
    sys.exit(2)


def _runs_in_venv() -> bool:
    return os.path.realpath(os.path.dirname(sys.executable)) == os.path.realpath(os.path.join(_VENV, "bin"))


def _find_source() -> None:
    if _ROOT not in sys.path:  # as for the `capstan` of a clone, whose `bench` and `zoo` need all of that clone
        sys.path.append(_ROOT)


if __name__ == "__main__":
    _run_as_script()
