"""Which program runs for which image and command."""

import pytest

from cluster.api.placeholders import builtin_images, marked_status
from nodes.images.catalogue import CATALOGUE
from nodes.runtime.absent_image import imitation_warning
from nodes.runtime.images import BUILTINS, PLACEHOLDER, id_of_running, program


@pytest.mark.parametrize(
    ("image", "command", "args", "argv", "builtin"),
    [
        ("nginx:1.25", [], [], ("nginx",), BUILTINS["nginx"]),
        ("docker.io/library/nginx", [], ["nginx", "-g", "x"], ("nginx", "-g", "x"), BUILTINS["nginx"]),
        ("redis:7", ["redis-server", "--port", "1"], [], ("redis-server", "--port", "1"), BUILTINS["redis"]),
        ("hello-world", [], [], ("hello-world",), BUILTINS["hello-world"]),
        ("busybox", ["sh", "-c"], ["true"], ("sh", "-c", "true"), ""),
        ("busybox", [], ["echo", "x"], ("echo", "x"), ""),
        ("busybox", [], [], ("/bin/sh",), ""),
        ("nginx", ["sleep", "1"], [], ("sleep", "1"), ""),
        ("nginx", [], ["sh", "-c", "x"], ("sh", "-c", "x"), ""),
        ("redis", [], ["/etc/a.conf"], ("redis", "/etc/a.conf"), BUILTINS["redis"]),
        ("postgres", [], ["postgres"], ("postgres",), BUILTINS["postgres"]),
        ("acme/redis", [], [], ("redis",), BUILTINS["redis"]),
        ("acme/shop", ["./shop"], [], ("./shop",), ""),
        ("acme/shop", [], [], ("acme/shop",), PLACEHOLDER),
    ],
)
def test_program(image: str, command: list[str], args: list[str], argv: tuple[str, ...], builtin: str) -> None:
    found = program(image, command, args)
    assert (found.argv, found.builtin) == (argv, builtin)
    assert ("capstan image load" in found.warning) == image.startswith("acme/")


@pytest.mark.parametrize("command", [[], ["sleep", "1"]], ids=["server", "command"])
@pytest.mark.parametrize("image", CATALOGUE)
def test_a_container_is_marked_exactly_if_it_imitates_a_server(image, command):
    imitates = image in BUILTINS and image not in ("kube-dns", "kube-ingress", "hello-world") and not command
    id = id_of_running(image, None, program(image, command, []))
    pod = {"status": {"containerStatuses": [{"image": image, "imageID": id, "state": {"running": {}}}]}}
    assert marked_status("Running", pod) == ("Running:Imitation" if imitates else "Running")
    assert bool(imitation_warning(image, id)) == imitates
    assert builtin_images(pod) == [image]
