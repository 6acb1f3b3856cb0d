"""The section `stories` of `make fidelity`: measures real runs, keeps them, and holds our worlds against them."""

import json
import multiprocessing
from collections import Counter, defaultdict
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path
from statistics import median
from typing import NamedTuple

from tests.fidelity.stories.changes import CONTAINER, Recording, recording_of
from tests.fidelity.stories.comparison import compare, grave_differences, on_common_ground, stray_containers
from tests.fidelity.stories.drawn import draw
from tests.fidelity.stories.on_capstan import in_the_simulator, on_processes
from tests.fidelity.stories.on_kubernetes import on_kubernetes
from tests.fidelity.stories.written import WRITTEN

BAR = 0.96
COMMON_BAR = 0.98
"""Of the observations on which the first two real runs agree, this share has to be ours too."""
MEDIAN_BAR = 0.96
"""With several seeds of the simulator, this share has to agree as their median."""
_MEASURED = Path(__file__).parents[1] / "measured"


class Result(NamedTuple):
    name: str
    observations: list
    grave: list

    @property
    def differences(self):
        return [each for each in self.observations if each.difference]

    @property
    def stray_containers(self):
        """Earlier stories did not observe containers, and their Services say nothing about single ones."""
        is_observed = any(each.change.kind == CONTAINER for each in self.observations)
        return stray_containers(self.observations) if is_observed else []


def judged(name, ours, reals):
    return Result(name, compare(ours, reals), grave_differences(ours, reals))


def judged_on_common_ground(name, ours, reals):
    return Result(name, on_common_ground(ours, *reals[:2]), grave_differences(ours, reals))


def totals(results):
    """Returns the number of observations that agree, that of all, and that of the grave differences."""
    total = sum(len(each.observations) for each in results)
    return total - sum(len(each.differences) for each in results), total, sum(len(each.grave) for each in results)


def file_of(release, seed=None):
    """Without a seed it is that of the written stories."""
    return _MEASURED / f"{release}-stories-{'written' if seed is None else f'seed-{seed}'}.jsonl"


def load(file):
    """Returns the kept Recordings by the name of their story."""
    kept = defaultdict(list)
    for line in file.read_text().splitlines() if file.exists() else ():
        name, *fields = json.loads(line)
        kept[name].append(Recording.from_data(*fields))
    return kept


def append(file, name, recording):
    with file.open("a") as lines:
        print(json.dumps([name, *recording], separators=(",", ":")), file=lines)


def chosen(options):
    """Returns the stories that the options name, and the file of their real runs."""
    if options.written:
        stories, file = WRITTEN, file_of(options.release)
    else:
        stories, file = draw(options.seed, options.drawn), file_of(options.release, options.seed)
    return [story for story in stories if not options.only or story.name in options.only], file


def obstacle(options):
    """Returns what is wrong with the options, or ""."""
    stories, file = chosen(options)
    names = {story.name for story in stories}
    if unknown := sorted(set(options.only) - names):
        return f"no story is called {unknown[0]}; a written one needs --written, and a drawn one its --seed"
    if not names or options.jobs < 1:
        return "--drawn and --jobs need a number of at least 1"
    if not options.rounds and (absent := sorted(names - set(load(file)))):
        return f"no real run of {absent[0]} is kept; measure it with --rounds 1, or choose other --sections"
    return ""


def run_section(options):
    """Returns whether each world meets the bars."""
    stories, file = chosen(options)
    reals = load(file)
    for story, recording in _recordings("kubernetes", stories * options.rounds, options):
        print(f"Measured {story.name} on Kubernetes {options.release}.", flush=True)
        reals[story.name].append(recording)
        if options.keep:
            append(file, story.name, recording)
    if repeated := [judged(s.name, reals[s.name][-1], reals[s.name][:-1]) for s in stories if len(reals[s.name]) > 1]:
        _print_totals("the last real run against the earlier ones", repeated)
    verdicts = [_meets_the_bars(world, stories, reals, options) for world in options.worlds]
    return all(verdicts)


def _meets_the_bars(world, stories, reals, options):
    is_repeated = all(len(reals[story.name]) > 1 for story in stories)
    judge, bar = (judged_on_common_ground, COMMON_BAR) if is_repeated else (judged, BAR)
    seeds = options.simulator_seeds if world == "sim" else [0]
    by_seed = {}
    for seed in seeds:
        title = f"{world} with the seed {seed}" if world == "sim" else world
        runs = [(story.name, ours, reals[story.name]) for story, ours in _recordings(world, stories, options, seed)]
        if is_repeated:
            _print_totals(f"{title}, in all", [judged(*run) for run in runs])
            title += ", where two real runs agree"
        by_seed[seed] = [judge(*run) for run in runs]
        is_met = report(title, by_seed[seed], bar)
    return report_seeds(by_seed) if len(by_seed) > 1 else is_met


def report_seeds(by_seed):
    """Prints the counts, their median and their range. Returns whether the median meets its bar, and no container has
    strayed under any seed."""
    shares, strays = [], 0
    print()
    for seed, results in by_seed.items():
        agreeing, total, _ = totals(results)
        shares.append(agreeing / total)
        strays += _count_strays(results)
        print(_line_of_totals(f"seed {seed}", results))
    print(f"The median is {median(shares):.1%}, and the range {min(shares):.1%} to {max(shares):.1%}.")
    return median(shares) >= MEDIAN_BAR and not strays


def _count_strays(results):
    return sum(len(result.stray_containers) for result in results)


def _recordings(world, stories, options, simulator_seed=0):
    record = partial(_record, world, options.logs, simulator_seed)
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("spawn")) as processes:
        yield from zip(stories, processes.map(record, stories), strict=True)


def _record(world, logs, simulator_seed, story):
    folder = logs and logs / story.name
    worlds = {
        "sim": partial(in_the_simulator, story, simulator_seed),
        "containers": partial(on_processes, story),
        "kubernetes": partial(on_kubernetes, story, folder),
    }
    recording = recording_of(worlds[world]())
    if folder:
        folder.mkdir(parents=True, exist_ok=True)
        name = f"sim-{simulator_seed}" if world == "sim" else world
        (folder / f"{name}.txt").write_text(f"{recording}\n")
    return recording


def report(world, results, bar=BAR):
    """Prints what differs and the figures. Returns whether they meet the bars."""
    for result in results:
        print("\n{} in {}: {} of {} agree".format(result.name, world, *totals([result])[:2]))
        for difference in result.differences:
            print(f"  {difference}")
        for difference in result.grave:
            print("  GRAVE", *difference)
        for container in result.stray_containers:
            print(f"  GRAVE {container} runs or answers on one side only")
    _print_totals(world, results)
    agreeing, total, grave = totals(results)
    return agreeing >= bar * total and not grave and not _count_strays(results)


def _line_of_totals(title, results):
    agreeing, total, grave = totals(results)
    agreement = f"{agreeing} of {total} observations agree ({agreeing / total:.1%})"
    return f"{title}: {agreement}. Grave differences: {grave}. Containers on one side only: {_count_strays(results)}."


def _print_totals(title, results):
    print(f"\n{_line_of_totals(title, results)}")
    kinds = Counter(each.change.kind for result in results for each in result.observations)
    wrong = Counter(each.change.kind for result in results for each in result.differences)
    print(", ".join(f"{kind} {count - wrong[kind]} of {count}" for kind, count in kinds.most_common()))
