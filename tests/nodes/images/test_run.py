"""RUN changes the image, in a container, and not the machine."""

from pathlib import Path

import pytest

from capstan.cli.cluster.image import local_registry
from capstan.cli.main import main
from cluster.proc.sandbox import support
from nodes.images.reference import Reference
from nodes.images.stack import Stack
from tests.debian_images import load_into

pytestmark = pytest.mark.proc


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    load_into(tmp_path, "busybox")


def build(text):
    Path("Dockerfile").write_text(f"FROM busybox:debian\n{text}")
    return main(["image", "build", "-t", "new", "."])


@pytest.fixture
def containers():
    if why := support.unavailable():
        pytest.skip(why)


@pytest.mark.usefixtures("containers")
def test_each_run_sees_the_steps_before_it(tmp_path):
    text = f"""ARG A=arg
    ENV E=env
    WORKDIR {tmp_path}/made
    RUN echo $A $E $(id -u) > first && rm /bin/vi && mkdir -m 0 shut
    USER nobody
    RUN ["sh", "-c", "(cat first; id -u) > /tmp/second"]"""
    assert build(text) == 0
    stack = Stack(local_registry().find(Reference("new")).layers)
    assert Path(stack.find("/tmp/second").source).read_text() == "arg env 0\n65534\n"
    assert (stack.find("/bin/vi"), stack.find("/etc/resolv.conf")) == (None, None)
    assert stack.find(f"{tmp_path}/made/shut").status.st_mode & 0o777 == 0o700
    assert not (tmp_path / "made").exists()


@pytest.mark.usefixtures("containers")
def test_a_failed_run_leaves_nothing(capfd):
    before = sorted(local_registry().root.rglob("*"))
    assert build("RUN touch /a\nRUN echo oh; exit 3") == 2
    out, error = capfd.readouterr()
    assert (out, "Dockerfile:3: RUN: it ended with status 3" in error) == ("oh\n", True)
    assert sorted(local_registry().root.rglob("*")) == before


def test_without_namespaces_run_is_refused(monkeypatch, capsys):
    monkeypatch.setattr(support, "unavailable", lambda: "user namespaces are forbidden")
    assert build("RUN true") == 2
    assert "allows no containers: user namespaces are forbidden" in capsys.readouterr().err


@pytest.mark.usefixtures("containers")
def test_an_image_from_scratch_is_a_real_one():
    Path("tool").write_text("x")
    Path("Dockerfile").write_text("FROM scratch\nCOPY tool /tool\nUSER 65532\n")
    assert main(["image", "build", "-t", "new", "."]) == 0
    config = local_registry().find(Reference.parse("new")).config
    assert (bool(config.layers), config.user) == (True, "65532")


def test_an_unknown_form_of_a_variable_stops_the_build(capsys):
    assert build("ARG N=3\nENV R=${N:+set}") == 2
    assert "${N:+set} is not supported" in capsys.readouterr().err
