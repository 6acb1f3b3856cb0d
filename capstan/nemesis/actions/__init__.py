"""The actions of a timeline, by group: one function for each row of `capstan.scenario.actions.ACTIONS`.

Each resolves its targets, acts through the `World` or an API client, and returns an `ActionResult`, which says what was
done and how to undo it. `registry.ACTION_FUNCTIONS` lists them by name.
"""
