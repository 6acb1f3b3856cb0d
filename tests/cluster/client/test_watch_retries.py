"""When a reflector tries again, and whether it lists anew."""

from random import Random

from cluster.client.watch_retries import Attempt, Retry, RetryPolicy, WatchRetries
from cluster.config.spec import PROFILES

BROKE = Attempt("StreamBroken", 100.0, True)
SILENT = Attempt("StreamBroken", 20.0, False)
REFUSED = Attempt("StreamBroken", 0.001, False)


def retries(apiservers=1, profile="kubernetes"):
    return WatchRetries(RetryPolicy.of_component(PROFILES[profile]), apiservers, Random(0))


def test_the_back_off_doubles_up_to_a_minute_and_begins_anew_after_two():
    failures = retries()
    for now, least in enumerate((0.8, 1.6, 3.2, 6.4, 12.8, 25.6, 30, 30)):
        assert least <= failures.after_failed_list(now).after <= 2 * least
    assert failures.after_failed_list(120).after >= 30
    assert failures.after_failed_list(241).after <= 1.6
    fast = retries(profile="fast")
    assert 3 <= max(fast.after_failed_list(0).after for _ in range(20)) <= 6


def test_a_short_silence_resumes_the_watch_and_a_long_one_lists_anew():
    failures = retries()
    assert [failures.after_watch(attempt, 0) for attempt in (BROKE, SILENT, BROKE, SILENT)] == [Retry(0.0)] * 4
    assert failures.after_watch(SILENT, 0).relist


def test_a_refused_watch_is_resumed_and_backs_off_unless_there_are_other_apiservers():
    alone, balanced = retries(), retries(apiservers=3)
    tried = [alone.after_watch(REFUSED, 0) for _ in range(7)]
    assert tried[-1].after >= 30
    assert not any(retry.relist for retry in tried)
    assert {balanced.after_watch(REFUSED, 0) for _ in range(7)} == {Retry(1 / 3)}


def test_429_is_repeated_ten_times_before_each_back_off():
    failures = retries()
    tried = [failures.after_watch(Attempt("TooManyRequests", 0.001, False), 0) for _ in range(22)]
    assert [number for number, retry in enumerate(tried) if retry != Retry(1.0)] == [10, 21]
    assert not any(retry.relist for retry in tried)


def test_other_errors_list_anew_after_a_back_off():
    for reason in ("Expired", "InternalError"):
        retry = retries().after_watch(Attempt(reason, 100.0, True), 0)
        assert retry.relist
        assert retry.after >= 0.8
