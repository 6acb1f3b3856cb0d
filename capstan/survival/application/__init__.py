"""What the user's objects mean (`model`), and the cluster that they get for the trials (`staging`)."""
