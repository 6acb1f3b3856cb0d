"""The controllers. Each is a function from the cached objects and a key to a plan of actions.

`manager` runs them on the elected master: it calls `reconcile` for each key that a change maps to, and `plan_executor`
sends the plan's writes. Controllers are level-triggered: a key names an object, not an event, so reconciling it once
too often does no harm. Responses to writes go into the cache, so that a controller sees its own writes at once.
"""
