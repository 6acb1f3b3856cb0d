"""The page and the text of a bundle, which a maintainer of the program can read without knowing Capstan."""

import shlex
import textwrap
from collections.abc import Mapping
from typing import Any

from capstan.report import templates
from cluster.base.printable import printable
from cluster.base.wording import capitalized

Data = Mapping[str, Any]
_FILES = {
    "before.tar.gz": "the files just before the power failed, without what was only stored into a mapping",
    "after.tar.gz": "the files that the power cut has left; start the program on these to see the harm",
    "output.log": "what the program and its client wrote when it was started on them",
    "history.jsonl": "each operation of the clients up to the cut, and those after it",
    "finding.json": "this report as data",
    "replay.yaml": "`capstan run replay.yaml` tries this state again, given its image, and the client in its `folder`",
}
_FILES_OF_TWO_CUTS = {
    "first-cut.tar.gz": "the files that the first power cut has left; start the program on these to see its recovery",
    **_FILES,
    "before.tar.gz": "the files just before the second cut, without what was only stored into a mapping",
    "after.tar.gz": "the files that the second cut has left; start the program on these to see the harm",
}
_MODEL = (
    "No real power was cut. The calls were recorded below the program, and the files were built from them: what "
    "was synced stays, and any other 512-byte sector may have reached the disk or not. Changes of names reach it in "
    "their order, unless a folder is synced. Lost bytes before the end of a file read as they did before, or as zeros. "
    "The kernel may have passed one write on in several parts."
)


def _sentence(clause: str) -> str:
    return f"{capitalized(clause)}." if not clause.startswith("ext4") else f"{clause}."


def _lead(data: Data) -> list[str]:
    cause = [f"This happens if {data['cause']}.", _sentence(data["possible"])]
    return [*map(_program, data["programs"]), f"This was seen: {data['harm']}.", *cause]


def _program(program: Data) -> str:
    start = f"The container {program['container']} has the image {program['image']}"
    words = shlex.join([*program["command"], *program["args"]])
    if program["command"]:
        return f"{start}, and runs `{words}`."
    if words:
        return f"{start}, and runs its entrypoint with `{words}`."
    return f"{start}, and runs that image's own command."


def _titles(data: Data) -> list[str]:
    if len(data["cuts"]) == 1:
        return ["The last calls before the power cut"]
    return ["The last calls before the first power cut", "The calls of the recovery before the second power cut"]


def _files(data: Data) -> Mapping[str, str]:
    return _FILES if len(data["cuts"]) == 1 else _FILES_OF_TWO_CUTS


def _range(call: Data) -> str:
    if call["call"] == "resize":
        return f"to {call['offset']} bytes"
    if call["call"] == "rename":
        return f"from {call['old_path']}"
    return f"{call['length']} bytes at {call['offset']}" if call["length"] else ""


def _lost(call: Data) -> str:
    """Returns a clause on what is left of a write. Within the file's size, lost bytes read as before, or as zeros."""
    if call["size_left"] is None:
        return ""
    ranges = ", ".join(f"{start} to {end - 1}" for start, end in call["lost"])
    size = f"the file ends at {call['size_left']}"
    return f"the bytes {ranges} are lost, and {size}" if ranges else size


def _mounts(data: Data) -> list[str]:
    in_parts = "was mounted only in parts, by `subPath`; the calls name its files by their paths in the volume"
    return [f"{name} was mounted at {at}" if at else f"{name} {in_parts}" for name, at in data["mounts"].items()]


def bundle_text(data: Data) -> str:
    lines = [_sentence(data["headline"]), "", *_lead(data), "", *textwrap.wrap(_MODEL, 110)]
    for title, cut in zip(_titles(data), data["cuts"], strict=True):
        lines += ["", f"{title}:"]
        for call in cut["calls"]:
            lost = f" ({_lost(call)})" if _lost(call) else ""
            lines.append(f"  {call['number']:>6}  {call['fate']}  {call['call']} {call['path']} {_range(call)}{lost}")
    lines += ["", f"{data['acknowledged']} writes had been acknowledged. The last were:"]
    lines += [f"  {each}" for each in data["last_acknowledged"]]
    lines += ["", "The archives have a folder for each volume:"]
    lines += [f"  {each}" for each in _mounts(data)]
    lines += ["", *(f"{name:<18}{meaning}" for name, meaning in _files(data).items())]
    return "".join(f"{printable(line).rstrip()}\n" for line in lines)


def _bars(call: Data, extent: tuple[int, int]) -> list[tuple[str, float, float]]:
    """Returns the class, the start and the width of each bar, in percent of what the listed calls span in the file."""
    if call["call"] != "write":
        return []
    first, span = extent[0], max(1, extent[1] - extent[0])
    parts = [("lost" if call["fate"] == "lost" else "kept", call["offset"], call["offset"] + call["length"])]
    parts += [("lost", start, end) for start, end in call["lost"]]
    return [(name, 100 * (start - first) / span, 100 * (end - start) / span) for name, start, end in parts]


def _rows(cut: Data) -> list[dict[str, Any]]:
    extents: dict[str, tuple[int, int]] = {}
    for call in cut["calls"]:
        if call["call"] == "write":
            start, end = extents.get(call["path"], (call["offset"], 0))
            extents[call["path"]] = min(start, call["offset"]), max(end, call["offset"] + call["length"])
    return [
        {**call, "range": _range(call), "lost": _lost(call), "bars": _bars(call, extents.get(call["path"], (0, 0)))}
        for call in reversed(cut["calls"])
    ]


def bundle_page(data: Data) -> str:
    cuts = [{"title": title, "rows": _rows(cut)} for title, cut in zip(_titles(data), data["cuts"], strict=True)]
    values = {"headline": _sentence(data["headline"]), "lead": _lead(data), "model": _MODEL, "files": _files(data)}
    values["mounts"] = _mounts(data)
    return templates.render(
        "crash_bundle.html.j2", {"data": data, "cuts": cuts[::-1], "css": templates.style(), **values}
    )
