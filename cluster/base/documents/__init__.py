"""Files as people save them: their encodings, and YAML and JSON with the values that kubectl reads in them."""
