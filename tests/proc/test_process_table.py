"""`down` has to find the processes of a cluster that was started before an upgrade moved their module."""

import subprocess
import sys

import pytest

from cluster.proc.process_table import FORK_SERVER, root_processes

pytestmark = [pytest.mark.proc, pytest.mark.fast]
NAMED = f"import sys; open('/proc/self/comm', 'w').write({FORK_SERVER!r}); print(flush=True); sys.stdin.read()"


@pytest.mark.parametrize(
    ("module", "is_found"), [("cluster.proc", True), ("cluster._world.proc", True), ("other.proc", False)]
)
def test_a_fork_server_is_known_by_its_module_of_any_release(tmp_path, module, is_found):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", NAMED, module], cwd=tmp_path, **pipes) as process:
        process.stdout.readline()
        assert [root.pid for root in root_processes(tmp_path)] == ([process.pid] if is_found else [])
