"""Images are built, listed and removed by the command line, and pulled by nodes."""

import json
from pathlib import Path

import pytest

from capstan.cli.cluster.image import local_registry
from capstan.cli.main import main
from nodes.images.reference import Reference
from nodes.runtime.image_pull import ImageSource, NodeImages, unpack
from nodes.runtime.images import built_program
from nodes.runtime.interface import RuntimeFailure


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    (tmp_path / "course").mkdir()
    monkeypatch.chdir(tmp_path / "course")
    Path("app.py").write_text("print(1)")


def build(text, tag="shop:1", *more):
    Path("Dockerfile").write_text(text)
    return main(["image", "build", "-t", tag, *more, "."])


def stored(name="shop:1"):
    return local_registry().find(Reference.parse(name))


def test_each_instruction(capsys):
    Path(".dockerignore").write_text("Dockerfile\n.docker*\n")
    text = """# a shop
    FROM python:3.12-slim
    ARG V=1
    ENV VERSION=v$V \\
        # between
        TEXT="it's ${NONE:-grün}" PRICE='$5'
    workdir /app
    COPY . .
    COPY *.py ../../../up.py
    EXPOSE 8000/tcp
    LABEL capstan.start=1500ms
    CMD echo $VERSION"""
    assert build("FROM nginx", "other") == build(text, "local:5000/shop:1", "--build-arg", "V=2") == 0
    capsys.readouterr()
    main(["image", "inspect", "local:5000/shop:1"])
    image = json.loads(capsys.readouterr().out)
    assert image["env"] == {"VERSION": "v2", "TEXT": "it's grün", "PRICE": "$5"}
    assert (image["ports"], image["start_seconds"], image["cmd"]) == ([8000], 1.5, ["/bin/sh", "-c", "echo $VERSION"])
    files = Path(image["folder"]) / "files"
    assert sorted(str(path.relative_to(files)) for path in files.rglob("*")) == ["app", "app/app.py", "up.py"]
    main(["image", "ls"])
    assert capsys.readouterr().out.splitlines()[1].split()[:2] == ["local:5000/shop", "1"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "Dockerfile: there is no FROM"),
        ("CMD x", "Dockerfile:1: CMD: there is no image yet"),
        ("FROM ngnix", "repository does not exist"),
        ("FROM nginx\n\nRUN true", "Dockerfile:3: RUN: it would change this machine"),
        ("FROM debian:12\nRUN true", "debian:12 is a built-in image here, because none of that name was loaded"),
        ("FROM nginx\nCOPY ../outside /", "is not in"),
        ("FROM nginx\nCOPY link /", "leads out of the folder"),
        ("FROM nginx\nCOPY big /", "100 MB"),
        ("FROM nginx\nEXPOSE 70000", "1 to 65535"),
        ("FROM nginx\nENV A='x", "Dockerfile:2: ENV: No closing quotation"),
        ("FROM nginx\nENV A=x" + "\nENV A=$A$A" * 60, "more than 100000 characters"),
        ("FROM nginx\nLABEL capstan.start=soon", "Dockerfile:2: LABEL"),
    ],
)
def test_a_bad_dockerfile_changes_nothing(text, message, capsys):
    Path("../outside").touch()
    Path("link").symlink_to("../outside")
    with Path("big").open("w") as file:
        file.truncate(10**8 + 1)
    build("FROM nginx")
    before = stored(), sorted(local_registry().root.rglob("*"))
    assert build(text) == 2
    assert message in capsys.readouterr().err
    assert (stored(), sorted(local_registry().root.rglob("*"))) == before


def test_files_go_with_their_last_tag():
    build("FROM nginx\nCOPY app.py /")
    image = stored()
    assert main(["image", "tag", "shop:1", "shop"]) == main(["image", "rm", "shop:1"]) == 0
    assert main(["image", "rm", "shop", "nginx"]) == 1
    assert stored("shop") == stored(f"shop@{image.id}") == image
    assert main(["image", "rm", "shop"]) == 0
    assert not image.folder.exists()


@pytest.mark.parametrize(
    ("command", "args", "argv"),
    [((), (), ("python", "/h/app.py", "/")), ((), ("x",), ("python", "/h/app.py", "x")), (("ls",), (), ("ls",))],
)
def test_command_and_args_replace_entrypoint_and_cmd(command, args, argv):
    build('FROM python\nCOPY app.py /\nENTRYPOINT ["python", "/app.py"]', "base")
    build('FROM base\nCMD ["/"]')
    assert built_program(stored(), command, args, Path("/h")).argv == argv


@pytest.mark.parametrize(
    ("image", "policy", "lenient", "strict"),
    [
        ("nginx:1.14.2", "Always", "", ""),
        ("mirror.example/library/redis:7-alpine", "Always", "", ""),
        ("shop:1", "Always", "", ""),
        ("shop:2", "Always", "ErrImagePull", "ErrImagePull"),
        ("nginx:1.161", "Always", "", "ErrImagePull"),
        ("nginx:1.91", "Always", "", "ErrImagePull"),
        ("nginx:lates", "Always", "", "ErrImagePull"),
        ("ngnix", "Always", "", "ErrImagePull"),
        ("Nginx", "Always", "", "InvalidImageName"),
        ("nginx", "Never", "", "ErrImageNeverPull"),
        ("shop:1", "Never", "", ""),
        ("shop:2", "Never", "ErrImageNeverPull", "ErrImageNeverPull"),
    ],
)
def test_what_can_be_pulled(image, policy, lenient, strict):
    def reason(strictly):
        try:
            ImageSource(str(local_registry().root), strictly).resolve(image, policy)
        except RuntimeFailure as failure:
            return failure.reason
        return ""

    assert build("FROM nginx") == build("FROM nginx", "nginx:mine") == 0
    assert (reason(False), reason(True)) == (lenient, strict)


@pytest.mark.parametrize("image", ["cart:1", "bitnami/nginx", "Cart"])
def test_nothing_stands_in_for_an_absent_image_that_is_never_pulled(image):
    build("FROM nginx")
    node = NodeImages(ImageSource(str(local_registry().root)), Path("../node"))
    assert (node.pull("nginx", "Never"), node.pull("shop:1", "Never").id) == (None, stored().id)
    assert node.pull(image, "IfNotPresent") is None
    with pytest.raises(RuntimeFailure, match=f'"{image}" is not present with pull policy of Never') as failure:
        node.pull(image, "Never")
    assert failure.value.reason == "ErrImageNeverPull"


def test_a_damaged_image_is_named_and_mended_by_a_build():
    node = NodeImages(ImageSource(str(local_registry().root)), Path("../node"))
    build("FROM nginx")
    (stored().folder / "image.json").write_text("{")
    with pytest.raises(RuntimeFailure, match="build the image again"):
        node.pull("shop:1", "Always")
    build("FROM nginx")
    assert node.pull("shop:1", "Always").id == stored().id


def test_a_pull_fails_and_changes_nothing_if_the_nodes_images_are_of_a_newer_format():
    node, version = NodeImages(ImageSource(str(local_registry().root)), Path("../node")), Path("../node/VERSION")
    build("FROM nginx")
    node.pull("shop:1", "Always")
    version.write_text("2\n")
    before = sorted(version.parent.rglob("*"))
    with pytest.raises(RuntimeFailure, match="the image store has format 2") as failure:
        node.pull("shop:1", "Always")
    assert (failure.value.reason, sorted(version.parent.rglob("*"))) == ("ErrImagePull", before)


def test_a_mount_hides_the_files_of_the_image(tmp_path):
    build("FROM nginx\nCOPY app.py /data/")
    (tmp_path / "volume").mkdir()
    (tmp_path / "data").symlink_to("volume")
    unpack(stored().files, tmp_path)
    assert list((tmp_path / "volume").iterdir()) == []


def test_a_build_warns_of_an_undeclared_argument_and_gives_the_size_a_unit(capsys):
    given = ["--build-arg=A=1", "--build-arg=B=1", "--build-arg=C=1"]
    assert build('ARG A="x C=y" B\nFROM python\nCOPY app.py /', "shop:1", *given) == 0
    said = capsys.readouterr()
    assert said.err == "warning: --build-arg C has no effect, since Dockerfile has no `ARG C`\n"
    assert said.out.endswith(", 8B)\n")
