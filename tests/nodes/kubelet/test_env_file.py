"""Variables from files (fileKeyRef)."""

import pytest

from nodes.kubelet.environment import EnvironmentSources, MissingReference, environment
from nodes.runtime.interface import Volume
from nodes.runtime.volume_folders import VolumeFolders


def value_of(content, **more):
    ref = {"volumeName": "v", "path": "f", "key": "A", **more}
    container = {"env": [{"name": "X", "valueFrom": {"fileKeyRef": ref}}]}
    return environment({}, container, EnvironmentSources(files={("v", "f"): content})).get("X")


@pytest.mark.parametrize(
    ("content", "value"),
    [
        (b"# A='no'\r\n\r\n  A='$b \\n # c' # d\r\nA='later'\nnot read", "$b \\n # c"),
        (b"B='\nA=\n'\nA='two\nlines'", "two\nlines"),
        (b"A= # nothing", ""),
        (b"B='b'\n", None),
        (None, None),
    ],
)
def test_values(content, value):
    assert value_of(content, optional=True) == value


@pytest.mark.parametrize("line", [b"A=b", b'A="b"', b"A ='b'", b"A= 'b'", b"A='b'#c", b"A='b", b"='b'", b"A"])
def test_a_malformed_line_is_named(line):
    with pytest.raises(MissingReference, match='file "f" of volume "v": line 2'):
        value_of(b"\n" + line, optional=True)


def test_what_is_missing_or_too_large_is_named():
    for content, text in ((None, "not found"), (b"", "couldn't find key A"), (b" " * (2 << 20), "more than")):
        with pytest.raises(MissingReference, match=text):
            value_of(content)


def test_only_files_of_the_volume_are_read(tmp_path):
    folders, volume = VolumeFolders(str(tmp_path)), Volume("v")
    folders.set_up("pod", volume)
    (tmp_path / "outside").write_text("x")
    (folders.place("pod", volume) / "link").symlink_to(tmp_path / "outside")
    (folders.place("pod", volume) / "file").write_text("abc")
    assert [folders.read("pod", volume, path, 2) for path in ("file", "link", ".", "none")] == [b"ab", None, None, None]
