"""The whole job of `cap -f`: reads the application, makes its cuts, and writes the answer into a folder."""

import json
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

from capstan.survival.application.unread import naming_unread
from capstan.survival.command.arguments import Arguments
from capstan.survival.command.preparation import prepare
from capstan.survival.cuts import json_data, page
from capstan.survival.cuts.plan import Wishes
from capstan.survival.cuts.result import Answer
from capstan.survival.cuts.study import study
from capstan.survival.sources.output_filter import OutputFilter
from capstan.survival.sources.own_files import CUTS_ANSWER
from capstan.survival.trials.answer_folder import AnswerFolder
from capstan.survival.trials.executor import Step
from capstan.survival.trials.pool_executor import PoolExecutor

JSON, PAGE = CUTS_ANSWER, "cap.html"
_PUBLIC = 0o644


def cut_application(
    given: Arguments, wishes: Wishes, home: Path, on_progress: Callable[[Step], None] | None = None
) -> Answer:
    """Returns the answer. `home` has the `.capstan`. Raises UsageError if the application cannot be read or started."""
    output = OutputFilter()
    with output.masking_errors(), ExitStack() as stack:
        # Real containers take minutes, so only the option chooses them, and survive.yaml does not.
        it = prepare(replace(given, world=given.world or "sim"), home, output)
        with naming_unread(it.application.unread):
            it.options.check_names(it.application)
        if it.options.judge or it.options.outside:
            it.sources.notes.append("The judge and the dependencies outside of the cluster are only for `survive`.")
        options = replace(it.options, judge=None, outside=())
        means = it.means(given, home)
        folder = stack.enter_context(closing(AnswerFolder(home, given.out, "cap")))
        with closing(PoolExecutor(means, folder, output, on_progress, None)) as executor:
            found = study(it.application, options, wishes, executor)
        notes = it.notes_with(found.notes, executor.spoiled)
        answer: Answer = output.masked(replace(found, folder=folder.path, notes=notes))
        answer = replace(
            answer,
            files_with_secrets=tuple(sorted(output.files_with_secrets)),
            files_with_literals=tuple(sorted(output.files_with_literals)),
        )
        folder.write(PAGE, page.render(answer), _PUBLIC)
        folder.write(JSON, json.dumps(json_data.to_data(answer), indent=1) + "\n", _PUBLIC)
    return answer
