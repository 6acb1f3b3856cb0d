"""Holds the tables of cluster/api/wire against Kubernetes' own definitions, or renews them.

    python -m tests.cluster.api.wire.upstream FOLDER [--write]

FOLDER has checkouts of k8s.io's api, apimachinery, apiextensions-apiserver and kube-aggregator. Numbers and types are
read from generated.proto; JSON names, pointers and omitempty from the Go structs beside it. Without --write, each
object that api/testdata has in both encodings is decoded too, and compared.
"""

import json
import re
import sys
import textwrap
from functools import cache
from pathlib import Path

TABLES = Path(__file__).resolve().parents[4] / "cluster" / "api" / "wire"
GROUPS = """core admissionregistration apps authentication authorization autoscaling batch certificates coordination
discovery events flowcontrol networking node policy rbac resource scheduling storage storagemigration""".split()
PACKAGES = {
    **{group: f"api/{group}/v1" for group in GROUPS},
    "autoscaling-v2": "api/autoscaling/v2",
    "meta": "apimachinery/pkg/apis/meta/v1",
    "apiextensions": "apiextensions-apiserver/pkg/apis/apiextensions/v1",
    "apiregistration": "kube-aggregator/pkg/apis/apiregistration/v1",
}
SCALARS = {
    **{name: name for name in "string bool double bytes Time MicroTime Quantity IntOrString".split()},
    **dict.fromkeys(("int32", "int64"), "int"),
    **dict.fromkeys(("RawExtension", "FieldsV1", "JSON"), "Raw"),
    **dict.fromkeys(("ExtraValue", "AttestationValue"), "Strings"),
}
NEVER_SENT = ("core.RangeAllocation", "core.PodStatusResult")
PROTO_FIELD = re.compile(r"^  (optional|repeated|map)(?: |<string, )([\w.]+)>? (\w+) = (\d+);", re.M)
GO_FIELD = re.compile(r'^\t(?:\w+ +)?(\S+) +`(.*protobuf:"\w+,(\d+).*)`', re.M)


@cache
def definitions(folder: Path) -> tuple[dict[str, str], dict[str, str]]:
    proto = (folder / "generated.proto").read_text()
    go = "".join(path.read_text() for path in sorted(folder.glob("*.go")) if not path.stem.endswith("_test"))
    return (
        dict(re.findall(r"^message (\w+) \{(.*?)^\}", proto, re.M | re.S)),
        dict(re.findall(r"^type (\w+) struct \{$(.*?)^\}", go, re.M | re.S)),
    )


def fields_of(root: Path, message: str):
    """(the field as the table writes it, the message that it refers to or None) of each field."""
    package, name = message.split(".")
    protos, structs = definitions(root / PACKAGES.get(package, "api/" + package.replace("-", "/")))
    tags = {number: (type, tag) for type, tag, number in GO_FIELD.findall(structs.get(name, ""))}
    for label, full, proto_name, number in sorted(PROTO_FIELD.findall(protos[name]), key=lambda f: int(f[3])):
        *path, type = full.split(".")
        refers = None if type in SCALARS else f"{'-'.join(path[-2:]).removesuffix('-v1') or package}.{type}"
        text = refers.removeprefix(f"{package}.") if refers else SCALARS[type]
        go_type, tag = tags[number]
        in_json = re.search(r'json:"(.*?)"', tag)
        json_name, *options = in_json[1].split(",") if in_json else (proto_name, "omitempty")
        text = {"repeated": f"[{text}]", "map": f"{{{text}}}", "optional": text}[label]
        if json_name:
            pointer = go_type.startswith("*") or "omitzero" in options
            yield f"{number}:{json_name}:{text}{'?' * pointer}{'!' * ('omitempty' not in options)}", refers
        else:
            yield f"{number}:{proto_name}:&{text}", refers


def read_messages(root: Path) -> dict[str, list[str]]:
    """Of all that has an ObjectMeta, and all that these refer to."""
    waiting = ["meta.DeleteOptions"]
    for package, folder in PACKAGES.items():
        waiting += [f"{package}.{n}" for n, text in definitions(root / folder)[0].items() if ".ObjectMeta meta" in text]
    found = {}
    while waiting:
        if (name := waiting.pop()) not in found and name not in NEVER_SENT:
            fields = list(fields_of(root, name))
            found[name] = [text for text, _ in fields]
            waiting += [refers for _, refers in fields if refers]
    return dict(sorted(found.items()))


def write_tables(found: dict[str, list[str]]) -> None:
    wrapper = textwrap.TextWrapper(120, subsequent_indent="    ", break_on_hyphens=False, break_long_words=False)
    for file, what, core in (("core", "metadata and the core group", True), ("group", "the named groups", False)):
        names = [name for name in found if name.startswith(("core.", "meta.")) is core]
        rows = "\n".join(wrapper.fill(" ".join((name, *found[name]))) for name in names)
        head = f'"""The messages of {what}. Written by tests/cluster/api/wire/upstream.py."""'
        (TABLES / f"{file}table.py").write_text(f'{head}\n\nTABLE = """\n{rows}\n"""\n')


def compare(root: Path, found: dict[str, list[str]]) -> int:
    from cluster.api.wire import messages
    from cluster.apiserver.rest.serialization import protobuf

    ours = {name: text.split() for name, text in messages.rows().items()}
    wrong = [name for name in sorted({*ours, *found}) if ours.get(name) != found.get(name)]
    decoded = 0
    for path in sorted((root / "api" / "testdata" / "HEAD").glob("*.pb")):
        expected = json.loads(path.with_suffix(".json").read_text())
        if messages.message_of(expected.get("apiVersion", ""), expected.get("kind", "")) in ours:
            decoded += 1
            if protobuf.decode(path.read_bytes()) != expected:
                wrong.append(path.name)
    print(f"{len(found)} messages, {sum(map(len, found.values()))} fields, {decoded} objects; different: {wrong}")
    return int(bool(wrong))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    checkouts = Path(sys.argv[1])
    upstream = read_messages(checkouts)
    sys.exit(write_tables(upstream) if "--write" in sys.argv else compare(checkouts, upstream))
