"""A federation that stands by itself: its options, its processes, and the object through which it is used."""
