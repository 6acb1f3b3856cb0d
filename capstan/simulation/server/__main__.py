"""`python -m capstan.simulation.server FOLDER LOCK READY` is the process of a simulated cluster.

LOCK is the descriptor that holds the folder's lock, and READY that of a pipe on which it reports that it serves.
"""

import os
import sys
from pathlib import Path

from capstan.simulation.server.process import Process

if __name__ == "__main__":
    lock, ready = map(int, sys.argv[2:])
    for kept in (lock, ready):
        os.set_inheritable(kept, False)
    Process(Path(sys.argv[1]), lock).run(ready)
