"""The layers, the purity and the sizes that docs/contributing/architecture.md promises, read from the source."""
