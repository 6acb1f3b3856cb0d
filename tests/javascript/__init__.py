"""The formatter, the linter and the type check of the pages' scripts (docs/contributing/testing.md)."""
