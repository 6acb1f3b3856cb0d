"""Names the way on after a command line has failed. Nothing here runs a command, or is imported before a failure."""
