"""A federation of clusters, after Karmada: its kinds, its controllers, and its members' place in one world."""
