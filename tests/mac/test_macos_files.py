"""What Capstan reads in a folder is the same before and after macOS has left its files there."""

import pytest

from capstan.manifests import manifests
from capstan.scenario.parse_context import manifests_in
from capstan.survival.sources.folders import contents_of
from cluster.base.files.overwriting import require_whole_folder
from cluster.pki.certificate_store import CertificateStore
from cluster.proc.disk.paths import DiskPaths
from cluster.proc.journal import journal_files
from cluster.proc.reason_files import hosts_in
from nodes.images.leftovers import leftovers
from nodes.images.registry import Registry
from tests.mac.site.mac_traits import leave_finders_files

MANIFEST = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"
READERS = {
    "a host's disk": ("wal/0001", lambda folder: DiskPaths(folder).names("")),
    "journals": ("store-0.1", journal_files),
    "records of decisions": ("store-0", hosts_in),
    "certificates": ("ca.crt", lambda folder: CertificateStore(folder).names()),
    "images": ("tags/app:1", lambda folder: Registry(folder).references()),
    "leftovers of images": ("downloads/part", leftovers),
    "apply": ("a.yaml", lambda folder: manifests.load([str(folder)])),
    "a scenario's manifests": ("a.yaml", manifests_in),
    "survive": ("shop/a.yaml", contents_of),
}
"""For each reader, a file that it finds, and how it is called."""


@pytest.mark.parametrize("reader", READERS)
def test_a_reader_ignores_them(reader, tmp_path):
    name, read = READERS[reader]
    file = tmp_path / name
    file.parent.mkdir(exist_ok=True)
    file.write_text(MANIFEST)
    before = read(tmp_path)
    for folder in {tmp_path, file.parent}:
        leave_finders_files(folder)
    assert before
    assert read(tmp_path) == before


def test_a_folder_that_has_only_them_is_empty(tmp_path):
    leave_finders_files(tmp_path)
    require_whole_folder(tmp_path)
