"""What the tools write outside of the command line: warnings, masked text, and private files."""
