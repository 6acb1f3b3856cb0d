"""A federation of clusters, after Karmada: its kinds, its controllers, and its members' place in one world.

The kinds are in `api`, the controllers in `controllers`, and the members' names in `world`. The commands, scenarios and
checks for a federation are in `capstan/federation`.
"""
