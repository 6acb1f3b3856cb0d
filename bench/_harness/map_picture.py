"""Renews the README's picture of the map: `make picture`."""

import base64
import sys
import tempfile
from contextlib import chdir
from pathlib import Path

import capstan
from bench import ui
from bench._harness.standing_cluster import WEB
from capstan.scenario.parse_context import SHIPPED

_MAP = "document.querySelector('.map').getBoundingClientRect().toJSON()"


def photograph(file: Path) -> None:
    """Takes a picture of the map with a lost node and an election that has begun."""
    with (
        tempfile.TemporaryDirectory() as folder,
        chdir(folder),
        ui.cluster("--world", "sim", "--profile", "kubernetes"),
    ):
        with capstan.Cluster.connect(ui.NAME) as cluster, ui.serving() as page:
            browser = page.browser
            cluster.stop_time()
            cluster.apply(WEB)
            cluster.apply(SHIPPED / "manifests/daemonset-log-agent.yaml")
            cluster.sleep(5)
            cluster.poweroff("worker-1")
            cluster.sleep(150)
            page.open()
            browser.size(1366, 740)
            browser.until("document.querySelector('.timer-toleration')")
            cluster.isolate("machine of leader:store")
            cluster.step(kind="raft.prevote")
            browser.until("document.querySelector('.map-votes')")
            box = browser.ask(_MAP)
            clip = {"scale": 1, **{name: box[name] for name in ("x", "y", "width", "height")}}
            file.write_bytes(base64.b64decode(browser.send("Page.captureScreenshot", clip=clip)["data"]))


if __name__ == "__main__":
    photograph(Path(sys.argv[1]).absolute())
