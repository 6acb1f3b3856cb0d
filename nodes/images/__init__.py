"""Images: their names, the catalogue of built-in ones, and a registry of those that users load, pull or build."""
