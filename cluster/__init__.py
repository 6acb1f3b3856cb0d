"""Kubernetes' control plane, the worlds that it runs in, and experiments with it.

The code lies in private wings, and each wing's `__init__.py` has a map of it:

    _base           what every part may use: errors, configuration, units, documents, stored files
    _world          what a component runs on: hosts, the bus and faults, in the simulator or as processes
    _kubernetes     the control plane: the API's kinds, the apiserver, the controllers and the scheduler
    _own_hosts      hosts that run a function of the user's, and `capstan.Host`
    _containers     images, and what a simulated container does
    _experiments    scenarios, their runs, checks and reports, and the search for violations
    _library        starts, reaches and breaks a cluster, for all entrances and for `survive`
    _survive        what takes an application down, and the patches that mend it
    _course         the labs' grader, and nodes in any language
    _entrances      the command line, the Python API, the live page and the gym

Below a wing, files and names are plain, and an underscore means private to a module or a class. New code goes into a
wing. The folders `controllers`, `labs` and `testing` hold only the public modules that labs and users' tests import.

docs/contributing/architecture.md shows how a request and a fault pass through the wings, and tests/test_architecture.py
says which part may import which.
"""

import sys

# An installer imports this package for the build backend before it reads `requires-python`, and an older Python would
# fail at the syntax of the next imports. 3.14 gets past this line for Pyodide, and the installer refuses it.
if sys.version_info < (3, 14):
    raise RuntimeError("Capstan needs Python 3.15 or later; get it from python.org, or by `uv python install 3.15`")

from cluster.base import compiled, windows

if compiled.is_own_program():
    from cluster.base.compiled import dataclass_methods

    dataclass_methods.defer()
compiled.select(compiled.PLAIN)
windows.refuse_submodules()
