"""Archives are loaded into shared layers, and bad ones leave nothing behind. skopeo writes the good ones."""

import gzip
import io
import json
import os
import shutil
import stat
import sys
import tarfile
from pathlib import Path

import pytest

from capstan.cli.cluster.image import local_registry
from capstan.cli.main import main
from nodes.images import layer as image_layer
from nodes.images import streams
from nodes.images.reference import Reference
from nodes.images.stack import OPAQUE, Stack, children
from nodes.runtime.image_pull import ImageSource, NodeImages
from nodes.runtime.interface import RuntimeFailure
from tests.debian_images import Layer, configuration, digest, docker_archive
from tests.nodes.images.registries import skopeo


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def load(data, *more):
    Path("app.tar").write_bytes(data)
    return main(["image", "load", "app.tar", *more])


def stored(name="app:1"):
    return local_registry().find(Reference.parse(name))


def tree(image):
    """Returns the text of each file, the target of each link and None for each folder, as an overlay shows them."""

    def below(folders, path):
        for name, entry in children(folders).items():
            if entry.folders:
                yield f"{path}{name}", None
                yield from below(entry.folders, f"{path}{name}/")
            else:
                source = Path(entry.source)
                yield f"{path}{name}", f"-> {source.readlink()}" if source.is_symlink() else source.read_text()

    return dict(below(Stack(image.layers).roots, ""))


def stacked(*layers):
    assert load(docker_archive("app:1", layers)) == 0
    return stored()


def usual(name="app:1", **more):
    config = {"Entrypoint": ["e"], "Cmd": ["c"], "Env": ["A=b=c"], "User": "7:8", "WorkingDir": "/w", **more}
    return docker_archive(name, [Layer().file("a", "1" * 5000), Layer().file("b", "2")], **config)


@pytest.mark.proc
@pytest.mark.parametrize(
    ("options", "target", "tag"),
    [
        ((), "docker-archive:out:app:1", ()),
        ((), "oci-archive:out:docker.io/library/app:1", ()),
        ((), "oci-archive:out:localhost/app:1", ()),
        (("--dest-compress-format=zstd",), "oci:out:1", ("-t", "app:1")),
    ],
)
def test_what_skopeo_writes(options, target, tag):
    Path("in.tar").write_bytes(usual())
    skopeo("copy", *options, "docker-archive:in.tar", target)
    assert main(["image", "load", "out", *tag]) == 0
    image = stored("docker.io/library/app:1")
    assert tree(image) == {"a": "1" * 5000, "b": "2"}
    config = image.config
    assert (config.entrypoint, config.cmd, config.env) == (("e",), ("c",), {"A": "b=c"})
    assert (config.user, config.working_dir, config.size) == ("7:8", "/w", 5001)
    assert image.id == json.loads(skopeo("inspect", "--raw", target))["config"]["digest"]


@pytest.mark.parametrize("is_indexed", [True, False])
def test_the_form_of_docker_25_and_later(is_indexed):
    whole, layer = Layer(), Layer().file("a", "1").bytes()

    def blob(data, kind):
        whole.file(path := f"blobs/sha256/{digest(data)[7:]}", data)
        return path, {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(data), "size": len(data)}

    config_path, config = blob(configuration([layer]), "config.v1+json")
    layer_path, described = blob(layer, "layer.v1.tar")
    _, entry = blob(json.dumps({"config": config, "layers": [described]}).encode(), "manifest.v1+json")
    entry["annotations"] = {"io.containerd.image.name": "docker.io/library/app:1"}
    whole.file("index.json", json.dumps({"manifests": [entry] if is_indexed else None}))
    whole.file("manifest.json", json.dumps([{"Config": config_path, "RepoTags": ["app:1"], "Layers": [layer_path]}]))
    assert load(whole.bytes()) == 0
    assert tree(stored()) == {"a": "1"}
    assert stored(f"app@{entry['digest']}") == (stored() if is_indexed else None)


def test_a_compressed_archive_without_a_name_from_a_pipe(monkeypatch, capsys):
    assert load(usual(None)) == 1
    assert "-t NAME:TAG" in capsys.readouterr().err
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(gzip.compress(usual(None)))))
    assert main(["image", "load", "-", "-t", "app:1"]) == main(["image", "ls"]) == 0
    assert "in 2 layers" in capsys.readouterr().out


def test_whiteouts_and_opaque_folders():
    lower = Layer().file("gone").file("d/old").file("e/old").file("f/old").file("kept", "k")
    upper = Layer().file(".wh.gone").file(".wh.never").file("d/.wh.old").file("d/new").file("d/.wh..wh..opq")
    image = stacked(lower, upper.file(".wh.e").file("e/new").file("f/new").file(".wh.f"))
    assert tree(image) == {"kept": "k", "d": None, "d/new": "", "e": None, "e/new": "", "f": None, "f/new": ""}
    top = image.layers[1]
    assert stat.S_ISCHR((top / "gone").lstat().st_mode)
    assert os.getxattr(top / "d", OPAQUE) == b"y"
    assert (sorted(os.listdir(top)), os.listdir(top / "d")) == (["d", "e", "f", "gone"], ["new"])
    assert tree(stacked(Layer().file("a/b"), Layer().file("c").file(".wh..wh..opq"))) == {"c": ""}


def test_modes_implied_folders_and_links_to_lower_layers():
    lower = Layer().folder("tmp", 0o1777).file("usr/bin/su", "su", 0o4755).symlink("bin", "usr/bin")
    lower.folder("shut", 0).file("shut/secret", "s", 0).add("null", tarfile.CHRTYPE, devmajor=1, devminor=3)
    upper = Layer(parents=False).file("tmp/x", pax_headers={f"SCHILY.xattr.{OPAQUE}": "y"})
    image = stacked(lower, same := upper.hard_link("bin/again", "shut/secret").bytes(), same)
    stack = Stack(image.layers)
    modes = [stat.S_IMODE(stack.find(path).status.st_mode) for path in ("tmp", "bin/su", "shut", "shut/secret")]
    assert modes == [0o1777, 0o755, 0o700, 0o400]
    assert (tree(image)["usr/bin/again"], tree(image)["bin"], stack.find("null")) == ("s", "-> usr/bin", None)
    assert stack.find("tmp").status.st_mtime == stack.find("tmp/x").status.st_mtime == 1_700_000_000
    assert (len(set(image.layers)), os.listxattr(stack.find("tmp/x").source)) == (3, [])


def test_a_device_is_left_out_with_its_hard_links_and_with_what_it_replaces():
    lower = Layer().file("dev/disk", "replaced").file("dev/again", "replaced").symlink("devices", "dev")
    upper = Layer(parents=False).add("dev/null", tarfile.CHRTYPE, devmajor=1, devminor=3)
    upper.hard_link("dev/again", "devices/null").hard_link("third", "dev/again")
    upper.file("dev/disk", "replaced too").add("dev/disk", tarfile.BLKTYPE, devmajor=8).hard_link("sda", "dev/disk")
    upper.file("dev/null", "a file now").hard_link("kept", "dev/null")
    expected = {"dev": None, "devices": "-> dev", "dev/null": "a file now", "kept": "a file now"}
    assert tree(stacked(lower, upper)) == expected


def test_nothing_leads_outside(tmp_path, capsys):
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "mine").write_text("mine")
    links = Layer(parents=False).symlink("absolute", outside).symlink("relative", "../" * 40 + str(outside))
    links.file("absolute/a").file("relative/b").symlink("file", outside / "mine").file("file", "theirs")
    image = stacked(links, Layer(parents=False).file("absolute/.wh.mine").file(outside / "c"))
    assert {f"{outside}/{name}"[1:] for name in "abc"} < set(tree(image))
    for layer, message in [
        (Layer(parents=False).file("../" * 5 + "outside/d"), "leads out"),
        (Layer().symlink("l", outside).hard_link("h", "l/mine"), "no file of the image"),
        (Layer().hard_link("h", "../" * 5 + "outside/mine"), "leads out"),
        (Layer().file("d/.wh..."), "deletes no name"),
        (Layer(parents=False).symlink("loop", "loop").file("loop/x"), "symbolic links"),
    ]:
        assert load(docker_archive("app:1", [layer])) == 1
        assert message in capsys.readouterr().err
    assert [(path.name, path.read_text(), path.stat().st_nlink) for path in outside.iterdir()] == [("mine", "mine", 1)]


def huge():
    entry = tarfile.TarInfo("huge")
    entry.size = image_layer.MAX_LAYER_BYTES + 1
    return entry.tobuf()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("data", "message"),
    [
        (lambda: b"", "it is empty"),
        (lambda: b"text" * 500, "no tar file"),
        (lambda: Layer().file("etc/passwd").bytes(), "docker export"),
        (lambda: usual()[:15_000], "cut off"),
        (lambda: usual().rstrip(b"\0"), "cut off"),
        (lambda: gzip.compress(usual())[:-30], "cut off"),
        (lambda: usual().replace(b"1111", b"1211", 1), "layer 1 of 2: it has the wrong digest"),
        (lambda: usual().replace(b"A=b=c", b"A=b=d"), "its configuration has the wrong digest"),
        (lambda: usual(platform="linux/s390x"), "it is for linux/s390x"),
        (lambda: usual(Cmd="text"), "'Cmd' has the wrong type"),
        (lambda: docker_archive("app:1", [Layer().file("new"), huge()]), "limit of 10 GB"),
        (lambda: docker_archive("app:1", [Layer().file("new", "x" * 5000).bytes()[:2000]]), "cut off"),
        (lambda: docker_archive("app:1", [Layer().file("/".join("abcdefghijk"))]), "limit of 10 entries"),
        (lambda: docker_archive("app:1", [gzip.compress(Layer().file("0", bytes(10**7)).bytes())]), "200 times"),
    ],
)
def test_a_bad_archive_changes_nothing(data, message, capsys, monkeypatch):
    monkeypatch.setattr(image_layer, "MAX_ENTRIES", 10)
    monkeypatch.setattr(streams, "FREE_BYTES", 10**6)
    stacked(Layer().file("before"))
    before = stored(), sorted(local_registry().root.rglob("*"))
    assert load(data()) == 1
    assert message in capsys.readouterr().err
    assert (stored(), sorted(local_registry().root.rglob("*"))) == before


def test_nodes_share_the_layers_and_keep_them_until_they_are_gone(tmp_path):
    source = ImageSource(str(local_registry().root), strict=True)
    nodes = [NodeImages(source, tmp_path / "nodes" / name) for name in "ab"]
    assert nodes[0].pull("redis:7", "IfNotPresent") is None
    assert load(usual("docker.io/library/redis:7")) == 0
    image = stored("redis:7")
    assert nodes[0].is_outdated("redis:7")
    assert [node.pull("redis:7", "Never") for node in nodes] == [node.find("redis:7") for node in nodes] == [image] * 2
    assert not nodes[0].is_outdated("redis:7")
    assert main(["image", "rm", "docker.io/redis:7"]) == 0
    assert tree(nodes[1].find("redis:7"))["b"] == "2"
    shutil.rmtree(tmp_path / "nodes")
    assert main(["image", "prune"]) == 0
    assert [*local_registry().root.glob("layers/*"), *local_registry().root.glob("ids/*")] == []


def test_an_image_on_a_built_in_base_keeps_its_id():
    Path("Dockerfile").write_text("FROM nginx\nENV A=b")
    assert main(["image", "build", "-t", "app:1", "."]) == 0
    assert stored().id == "sha256:3b75fed23a8e75ddf6afd89bdcfbaef0fea0f164c59d146f64b4c2e23ce7405b"


def build(text, *more):
    Path("Dockerfile").write_text(text)
    return main(["image", "build", "-t", "new", *more, "."])


def test_a_build_in_stages():
    base = stacked(Layer().file("usr/bin/old").symlink("bin", "usr/bin"))
    Path("src").mkdir()
    for name in ("src/a", "src/ignored"):
        Path(name).write_text(name)
    Path(".dockerignore").write_text("**/ignored\nsrc/ignored")
    Path("t.tgz").write_bytes(gzip.compress(Layer().file("in/t", "t").bytes()))
    text = """ARG TAG=0
    FROM app:$TAG AS first
    WORKDIR /w
    COPY src .
    ADD t.tgz /x
    FROM app:1
    ARG TAG
    COPY --from=first --chmod=755 --chown=7 /w/* /bin/
    COPY --from=0 /x /y
    USER $TAG
    STOPSIGNAL SIGQUIT
    SHELL ["bash", "-c"]
    CMD run"""
    assert build(text, "--build-arg", "TAG=1") == 0
    image = stored("new")
    assert tree(image) == tree(base) | {"usr/bin/a": "src/a", "y": None, "y/in": None, "y/in/t": "t"}
    assert Stack(image.layers).find("/bin/a").status.st_mode & 0o777 == 0o755
    assert (image.config.user, image.config.stop_signal, image.config.cmd) == ("1", "SIGQUIT", ("bash", "-c", "run"))
    assert image.layers[0] == base.layers[0]


def test_a_real_time_signal_can_stop_an_image():
    stacked(Layer().file("a"))
    assert build("FROM app:1\nSTOPSIGNAL SIGRTMIN+3") == 0
    assert stored("new").config.stop_signal == "SIGRTMIN+3"
    assert build('FROM app:1\nENV D=/d\nVOLUME /a $D\nVOLUME ["/b c", "$D"]') == 0
    assert stored("new").config.volumes == ("/a", "/b c", "/d")


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("ONBUILD RUN true", "not supported"),
        ("STOPSIGNAL SIGRTMIN+99", "is no signal"),
        ("RUN --mount=type=cache true", "--mount is not supported"),
        ("RUN <<EOF", "here-documents"),
        ("ADD http://127.0.0.1/x /", "addresses are not supported"),
        ("COPY --from=none /a /", "neither a stage"),
        ("COPY link /", "leads out of the folder"),
        ("FROM nginx", "neither a stage nor a real image"),
    ],
)
def test_a_line_that_cannot_be_done_is_named(line, message, capsys, tmp_path):
    stacked(Layer().file("a"))
    Path("link").symlink_to(tmp_path.parent)
    before = sorted(local_registry().root.rglob("*"))
    assert build(f"FROM app:1\nCOPY app.tar /\n{line}") == 2
    error = capsys.readouterr().err
    assert "Dockerfile:3" in error
    assert message in error
    assert sorted(local_registry().root.rglob("*")) == before


def test_messages_about_a_missing_image_name_loaded_ones_with_its_last_name(tmp_path):
    assert load(usual("example.test/team/srv:1")) == load(usual("busybox:latest")) == 0
    root, hint = str(local_registry().root), "; did you mean example.test/team/srv:1, which you have here?"
    node = NodeImages(ImageSource(root), tmp_path / "node")
    assert node.warning("srv:1", "absent") == f"absent{hint}"
    assert "the built-in one runs; did you mean busybox:latest" in node.warning("busybox:1.36", "")
    assert node.warning("nginx", "") == ""
    for policy in ("Always", "Never"):
        with pytest.raises(RuntimeFailure) as failure:
            ImageSource(root, strict=True).resolve("srv:1", policy)
        assert failure.value.message.endswith(hint)


@pytest.mark.parametrize("length", [515, 516, 1023, 1024])
def test_the_last_file_of_a_layer_needs_no_padding(length):
    entry = tarfile.TarInfo("last")
    entry.size = 3
    whole = entry.tobuf() + b"abc".ljust(512, b"\0")
    assert load(docker_archive("app:1", [whole[:514]])) != 0
    assert tree(stacked(whole[:length])) == {"last": "abc"}
