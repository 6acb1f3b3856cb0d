"""Packs lessons for a `Tab`, and goes through them with the requests that the bar of a lesson sends."""

from functools import cache

from capstan.browser import lesson_packing, lessons
from capstan.simulation import rehearsal


@cache
def _packed(file):
    scenario = rehearsal.load(file)
    return lesson_packing.pack(scenario, scenario.name, "own")


def give_lessons(monkeypatch, folder, *files):
    monkeypatch.setattr(lessons, "PACKED", folder / "packed")
    lessons.PACKED.mkdir(exist_ok=True)
    for packed in map(_packed, files):
        (lessons.PACKED / f"{packed.name}.json").write_text(packed.to_json())


def play_of(tab):
    return (tab.state.get("steering") or {}).get("play") or {"said": []}


def stops_of(tab, name):
    """Yields the state at each time at which the lesson stops."""
    tab.state.pop("steering", None)
    tab.ask("lesson", id=name)
    count = 0
    while True:
        tab.until(lambda count=count: len(play_of(tab)["said"]) > count)
        said = play_of(tab)["said"]
        tab.until(lambda at=said[-1]["time"]: tab.state["time"]["stopped"] and tab.state["time"]["now"] == at)
        yield tab.state
        count = len(said)
        if count == said[-1]["count"]:
            return
        if any("sides" in each.get("show", ()) for each in said):
            tab.ask("clients", on=True)
        tab.ask("time", id="run", text="max")
