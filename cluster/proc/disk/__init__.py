"""Real files, with faults and an honest sync."""
