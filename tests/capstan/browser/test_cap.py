"""One cut on each engine, with the clients of the page without a server."""

import pytest

from tests.capstan.browser.tab import opened

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("engine", "tones", "title"),
    [
        ("eventual", ["unknown", "unknown"], "4 acknowledged writes were lost"),
        ("raft", ["fail", "ok"], "No acknowledged write was lost"),
    ],
)
def test_a_cut_and_its_healing_show_the_same_from_their_link(tmp_path, engine, tones, title):
    with opened(tmp_path) as tab:
        tab.ask("open")
        tab.type(f"up --store {engine} --workers 1")
        tab.type("time stop")
        tab.ask("strike", entry={"isolate": "master-1", "for": "1h"})
        tab.type("time step 4s")
        tab.until(lambda: [side["tone"] for side in tab.state["sides"]] == tones)
        tab.ask("heal")
        tab.type("time step 5s")
        tab.until(lambda: (tab.state.get("healed") or {}).get("title") == title)
        healed, digest = tab.state["healed"], tab.time()["digest"]
        link = tab.ask("link")["link"]
        tab.ask("open")
        tab.until(lambda: not tab.state["healed"])
        tab.ask("open", text=link)
        tab.until(lambda: tab.state["healed"] == healed)
        assert (tab.time()["digest"], tab.state["warning"]) == (digest, "")
