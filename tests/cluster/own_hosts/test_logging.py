"""What a host logs goes to its own log, however the student has configured `logging`."""

import logging

import pytest

from capstan.history.own_hosts import printed_lines
from tests.cluster.own_hosts.programs import run

LOGGED = {
    "logging.warning('term is %d', 3)": ["WARNING:root:term is 3"],
    "logging.getLogger('raft').info('a'); logging.getLogger('raft').debug('b')": ["INFO:raft:a"],
    "logging.basicConfig(level='DEBUG', format='%(lineno)d %(message)s'); logging.debug('a')": ["5 a"],
    "logging.basicConfig(format='%(created).1f', stream=sys.__stdout__); logging.info('a')": ["1767225600.0"],
    "log = logging.getLogger('raft'); log.addHandler(logging.StreamHandler()); log.error('a')": ["a"],
    "from logging import info; logging.disable(); info('a')": [],
    "import logging.handlers as h; h.MemoryHandler; logging.handlers; logging.info('a')": ["INFO:root:a"],
    "logging.info('%s %s', 1)": ["node.py:5: cannot log '%s %s': not enough arguments for format string (got 1)"],
}


@pytest.mark.slow
@pytest.mark.parametrize("line", LOGGED)
def test_each_host_has_its_own_loggers(tmp_path, capsys, line):
    before = list(logging.root.handlers), logging.root.level, logging.root.manager.disable
    result = run(tmp_path, f"import logging, sys\nasync def run(host):\n    {line}\n")
    lines = printed_lines(result.run)
    for host in ("node-0", "node-1", "node-2"):
        assert [text for _, text in lines.get(host, ())] == LOGGED[line]
    assert (logging.root.handlers, logging.root.level, logging.root.manager.disable) == before
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("world", ["sim", pytest.param("proc", marks=pytest.mark.proc)])
def test_a_logged_exception_is_in_the_hosts_file_with_the_students_lines(tmp_path, world):
    code = """
    import logging
    async def run(host):
        try:
            host.send("none", "hello")
        except Exception:
            logging.exception("cannot greet")
    """
    run(tmp_path, code, world=world, add={"node": "node.py"}, out=tmp_path / "out", duration="0.2s")
    expected = 'ERROR:root:cannot greet\nTraceback (most recent call last):\n  File "node.py", line 6, in run\n'
    assert (tmp_path / "out/log/node-0.log").read_text().count(expected) == 1
