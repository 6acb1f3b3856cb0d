"""The live page (docs/reference/ui.md).

A `Picture` is what the page shows, as values by key. `live` feeds one from a running cluster, `view/replay` from a
recorded run, and a `History` keeps its changes. `server` sends them to the scripts in assets/, and passes clicks to
`strikes`.
The `draft` keeps the clicks as a scenario: `clicks` and `placement` name their targets for another cluster, `watched`
adds clients of the user's Services, and `offers` has the checks that can be added. `runs` starts and lists runs,
and `survival` reads the answers of `survive` for it. `link_messages` captures what crosses a link.
`clients` write and read one key. In `view`, the `ledger` and `cut_writes` judge their answers, and `explain_clients`
words them.
`why` asks the explainer about what was clicked, and `verifying` words what replays say of the answer.

The scripts in assets/ need no build step. Preact 11.3.0 and htm 3.1.1 lie beside them, with their licences.
`python -m bench._screenshot docs/start/live-page.png` takes the manual's picture, and needs Chromium.
"""
