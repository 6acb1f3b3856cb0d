"""No output shows a secret: `files` has a marked password in each place, and `commands` uses every command on them."""
