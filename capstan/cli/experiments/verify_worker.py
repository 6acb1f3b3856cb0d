"""The process in which the live page verifies an answer, as `why --verify` does.

Its arguments are a `verifying.Request` as JSON, and the descriptor of the file that gets the outcome. The standard
output is of no use for that, since a user's own host may print while it is replayed.
"""

import json
import sys
from functools import partial
from typing import Any

from capstan.cli.startup import process


def _outcome(fields: dict[str, Any]) -> dict[str, Any]:
    """Returns a `verifying.Verification` or the reason for a refusal, with secrets masked as in a command's output."""
    # The cores have to be chosen before these are imported.
    from capstan.cli.experiments.why import chosen_evidence, chosen_recording
    from capstan.cli.terminal import CommandFilter
    from capstan.ui.verifying import Request, verification_of
    from capstan.why.gathering.why import ask
    from cluster.base import secret_notes
    from cluster.base.errors import UsageError

    subject, at, cluster, run = Request(**fields)
    with secret_notes.collecting() as notes:
        secrets = CommandFilter(["why", "--cluster", cluster or "dev", subject], notes)
        try:
            recording = partial(chosen_recording, run, cluster)
            answer = ask(chosen_evidence(run, cluster), subject, at=at, recording=recording)
        except UsageError as error:
            return {"error": secrets.with_files(str(error))}
        return {"verification": verification_of(answer, secrets.without_files)}


def main() -> None:
    request, descriptor = sys.argv[1:]
    process.remember_typed_name()
    process.configure_python()
    with process.compiled_cores():
        outcome = _outcome(json.loads(request))
    with open(int(descriptor), "w", encoding="utf-8") as file:
        json.dump(outcome, file)


if __name__ == "__main__":
    main()
