"""The schedules of CronJobs."""

import re
from datetime import datetime

import pytest

from cluster.api.batch import cron


def test_schedules() -> None:
    found = cron.parse("0,30 9-17/4 1,15 jan-mar mon")
    assert (sorted(found.minutes), sorted(found.hours), sorted(found.days)) == ([0, 30], [9, 13, 17], [1, 15])
    assert (sorted(found.months), sorted(found.weekdays), found.any_day) == ([1, 2, 3], [1], (False, False))
    assert cron.parse("@daily") == cron.parse("0 0 * * *")
    assert cron.parse("5/20 * * * *").minutes == {5, 25, 45}
    assert cron.parse("0 0 */2 * ?").any_day == (False, True)
    assert cron.parse("0 0 */1 * 1").any_day == (True, False)
    assert cron.parse("@every 1h30m").every == 5400.0


def test_numbers_and_durations_are_read_as_go_reads_them():
    assert cron.parse("+5 */+2 */+1 * 0000000000001") == cron.parse("5 */2 * * 1")
    assert cron.parse("*/9999999999 * * * *").minutes == {0}
    seconds = {
        ".5h": 1800,
        "0": 1,
        "-0": 1,
        "+2m": 120,
        "-2m": 1,
        "1.m": 60,
        "2000000\N{MICRO SIGN}s": 2,
        "4.35h": 15660,
    }
    assert {text: cron.parse(f"@every {text}").every for text in seconds} == seconds


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("", "empty spec string"),
        ("@often", "unrecognized descriptor: @often"),
        ("60 * * * *", "end of range (60) above maximum (59): 60"),
        ("* * 0 * *", "beginning of range (0) below minimum (1): 0"),
        ("5-1 * * * *", "beginning of range (5) beyond end of range (1): 5-1"),
        ("*/0 * * * *", "step of range should be a positive number: */0"),
        ("1-2-3 * * * *", "too many hyphens: 1-2-3"),
        ("*/1/2 * * * *", "too many slashes: */1/2"),
        ("x * * * *", 'failed to parse int from x: strconv.Atoi: parsing "x": invalid syntax'),
        ("* * * foo *", "failed to parse int from foo"),
        ("@every soon", 'time: invalid duration "soon"'),
        ("@every 5", 'time: missing unit in duration "5"'),
        ("@every 1d", 'time: unknown unit "d" in duration "1d"'),
        ("@every .s", 'time: invalid duration ".s"'),
        ("@every ", 'time: invalid duration ""'),
        ("@every 3000000h", 'time: invalid duration "3000000h"'),
        ("*/-2 * * * *", "negative number (-2) not allowed: -2"),
        (f"{2**63} * * * *", "value out of range"),
    ],
)
def test_malformed_schedules(text: str, why: str) -> None:
    with pytest.raises(ValueError, match=re.escape(why)):
        cron.parse(text)


@pytest.mark.parametrize(
    ("text", "zone", "after", "times"),
    [
        ("* * * * *", "", "2030-05-06T07:08:09", ["05-06T07:09", "05-06T07:10"]),
        ("*/20 9 * * 1-5", "", "2030-05-03T09:30", ["05-03T09:40", "05-06T09:00", "05-06T09:20"]),
        ("0 0 13 * 5", "", "2030-09-01T00:00", ["09-06T00:00", "09-13T00:00", "09-20T00:00"]),
        ("0 0 */10 * 5", "", "2030-09-01T00:00", ["09-06T00:00", "09-11T00:00", "09-13T00:00"]),
        ("0 0 29 2 *", "", "2030-01-01T00:00", ["02-29T00:00"]),
        ("@every 90s", "", "2030-01-01T00:00", ["01-01T00:01", "01-01T00:03"]),
        ("30 2 * * *", "Europe/Berlin", "2023-03-25T00:00", ["03-25T02:30", "03-27T02:30"]),
        ("30 2 * * *", "Europe/Berlin", "2023-10-28T12:00", ["10-29T02:30", "10-29T02:30", "10-30T02:30"]),
        ("0 0 * * *", "America/Sao_Paulo", "2018-11-02T12:00", ["11-03T00:00", "11-05T00:00"]),
        ("0 12 * * *", "America/Sao_Paulo", "2018-11-02T12:00", ["11-03T12:00", "11-04T12:00", "11-05T12:00"]),
        ("0 0 31 2 *", "", "2030-01-01T00:00", [None]),
    ],
)
def test_when_a_job_is_due(text: str, zone: str, after: str, times: list[str | None]) -> None:
    """An hour that the clocks leave out has no times, and one that they repeat has them twice."""
    where = cron.find_zone(zone)
    assert where is not None
    found, moment = [], datetime.fromisoformat(after).replace(tzinfo=where).timestamp()
    for _ in times:
        due = cron.next_time(cron.parse(text), moment, where)
        found.append(None if due is None else datetime.fromtimestamp(due, where).strftime("%m-%dT%H:%M"))
        moment = due or moment
    assert found == times


def test_latest_time() -> None:
    zone = cron.find_zone("")
    assert zone is not None
    now = datetime(2030, 5, 6, 7, 8, 9, tzinfo=zone).timestamp()

    def ago(text: str, since: float) -> float | None:
        found = cron.latest_time(cron.parse(text), now - since, now, zone)
        return None if found is None else now - found

    assert ago("* * * * *", 1e9) == 9.0
    assert ago("0 7 * * *", 1e9) == 489.0
    assert ago("0 0 1 1 *", 1e9) == now - datetime(2030, 1, 1, tzinfo=zone).timestamp()
    assert ago("0 7 * * *", 480.0) is None
    assert ago("@every 1h", 9000.0) == 1800.0
    assert ago("@every 1h", 3599.0) is None
