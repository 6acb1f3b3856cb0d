"""Tries each mend (`proofs`), and brings those that help together as one diff of the user's files (`editor`)."""
