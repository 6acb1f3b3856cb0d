"""The indexes over what was recorded, which are built once for all questions."""
