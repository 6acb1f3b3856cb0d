"""This pytest plugin turns a skipped test into a failed one where CAPSTAN_REFUSE_SKIPS=1, which `.ci/run` sets.

A test that needs a program, a library or a permission just skips without it. So a developer's machine needs none of
them, and CI cannot be green without all of them.
"""

import os

import pytest

VARIABLE = "CAPSTAN_REFUSE_SKIPS"
ALLOWED = {
    # Jepsen's histories are the work of others, so the repository does not have them.
    "tests/capstan/checkers/linearizability/test_search.py::test_recorded_histories_have_their_known_results": (
        "CAPSTAN_ETCD_HISTORIES names no folder of recorded histories"
    ),
}
"""These tests may skip in CI, each for this reason and no other."""


def refuse(report, reason):
    """Makes the report a failure, unless skips are tolerated or the list names this one."""
    if os.environ.get(VARIABLE) == "1" and ALLOWED.get(report.nodeid) != reason:
        report.outcome = "failed"
        report.longrepr = (
            f"Skipped: {reason}\n{VARIABLE}=1 refuses this skip. "
            "Provide what the test needs in .ci/run, or name the test and its reason in tests/skips.py."
        )
        vars(report).pop("wasxfail", None)


def reason_of(report):
    _file, _line, message = report.longrepr
    return message.removeprefix("Skipped: ")


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(call):
    """An expected failure counts as a skip if the test gave up by itself or never began."""
    report = yield
    if report.skipped and not hasattr(report, "wasxfail"):
        refuse(report, reason_of(report))
    elif report.skipped and call.excinfo.errisinstance(pytest.xfail.Exception):
        refuse(report, report.wasxfail)
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report():
    report = yield
    if report.skipped:
        refuse(report, reason_of(report))
    return report
