"""The named checks of /livez and /readyz."""

from cluster.apiserver.rest import nonresource


def test_health_checks_have_names_and_can_be_excluded():
    checks = {"ping": True, "store": False}
    assert nonresource.health_report("livez", {"ping": True}, (), verbose=False) == (200, "ok")
    code, text = nonresource.health_report("readyz", checks, (), verbose=False)
    assert (code, text) == (500, "[+]ping ok\n[-]store failed: reason withheld\nreadyz check failed\n")
    code, text = nonresource.health_report("readyz", checks, ("store", "nope"), verbose=True)
    assert code == 200
    assert text == (
        "[+]ping ok\n[+]store excluded: ok\n"
        'warn: some health checks cannot be excluded: no matches for "nope"\nreadyz check passed\n'
    )
    assert nonresource.health_check_report("ping", checks) == (200, "ok")
    assert nonresource.health_check_report("store", checks) == (
        500,
        "internal server error: store failed: reason withheld\n",
    )
    assert nonresource.health_check_report("nope", checks) is None
