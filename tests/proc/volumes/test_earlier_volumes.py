"""A volume that the release before tracking has written opens whole in a cluster that tracks it."""

import pytest

from cluster.proc.sandbox import support
from cluster.proc.volumes.servers import unavailable
from tests import debian_images
from tests.proc.harness import Shell, until
from tests.proc.test_upgrade import WITH_FEDERATIONS, beside_today
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc

MANIFEST = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: db}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: db
    image: busybox:debian
    command: [sleep, "3600"]
    volumeMounts: [{name: data, mountPath: /data}, {name: host, mountPath: /host}]
  volumes:
  - {name: data, persistentVolumeClaim: {claimName: data}}
  - {name: host, hostPath: {path: /srv/db, type: DirectoryOrCreate}}
"""
# That release did not hold a claim to its size, so `large` is larger than the claim.
WRITE = """for d in /data /host; do cd $d; mkdir -p a/empty; echo text > 'a/ü x'; chmod 640 'a/ü x'; ln 'a/ü x' hard
ln -s a/missing link; mkfifo pipe; head -c 2000000 /dev/urandom > large; done"""
DESCRIBE = """find /data /host -mindepth 1 | sort | while read f; do stat -c '%N %F %a %u %h %s %Y' "$f"; done
find /data /host -type f -exec md5sum {} + | sort"""


def inside(script):
    return "exec", "db", "--", "sh", "-ec", script


def test_it_opens_whole_and_a_power_cut_takes_none_of_it(tmp_path):
    if why := support.unavailable() or unavailable():
        pytest.skip(f"volumes cannot be tracked here: {why}")
    earlier, today = beside_today(WITH_FEDERATIONS, tmp_path)
    shell = Shell(today.folder)

    def described():
        until(lambda: shell.attempt(*inside("true")).status == 0)
        return today.run(*inside(DESCRIBE))

    (earlier.folder / "db.yaml").write_text(MANIFEST)
    earlier.run("image", "load", str(debian_images.archive("busybox")))
    small = ("--masters", "1", "--workers", "1", "--profile", "kubernetes", "--no-dns", "--subnet", str(SUBNET))
    try:
        earlier.run("up", *small)
        earlier.run("apply", "-f", "db.yaml")
        until(lambda: earlier.data("get", "pod", "db")["status"]["phase"] == "Running")
        before = earlier.run(*inside(f"{WRITE}\n{DESCRIBE}"))
        assert len(before.splitlines()) == 2 * (7 + 3)
        earlier.run("down")

        today.run("up", "--track-volumes")
        assert described() == before
        today.run(*inside("echo unsynced >> /host/hard; echo over | dd of=/data/large conv=notrunc; rm /data/link"))
        assert "volumes lost" in today.run("poweroff", "worker-0")
        today.run("poweron", "worker-0")
        assert [line.rpartition(" ")[0] for line in described().splitlines()] == [
            line.rpartition(" ")[0] for line in before.splitlines()
        ]  # without the times of the last change
    finally:
        shell.attempt("down", "--wipe")
