"""Decides what became of a test, and whether that was expected."""

import re
from enum import StrEnum
from pathlib import Path

import yaml


class Verdict(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    NONE = "no verdict"


def of_e2e(status, output):
    """Returns the verdict of one run of e2e.test, which also exits with 0 if it skips the test or does not find it."""
    counts = re.findall(r"(?m)^(?:SUCCESS|FAIL)! -- (\d+) Passed \| (\d+) Failed", output)
    if counts == [("1", "0")] and status == 0:
        return Verdict.PASSED
    return Verdict.FAILED if counts == [("0", "1")] and "[BeforeSuite]" not in output else Verdict.NONE


def known_failures(subject):
    """Returns the reason for each test that fails on `subject`, which is "capstan" or "control", by its number."""
    groups = yaml.safe_load(Path(__file__).with_name("known.yaml").read_text())[subject]
    return {number: group["reason"] for group in groups for number in group["tests"]}


def unexpected(chosen, verdicts, known):
    """Returns the tests that make a run fail: new failures, known failures that pass, and those without a verdict."""
    expected = dict.fromkeys(known, Verdict.FAILED)
    return [each for each in chosen if verdicts.get(each.number) != expected.get(each.number, Verdict.PASSED)]
