"""The language of the groups' schema tables, and what follows from them: defaults and conversions."""
