"""Trials: each plays the world around a solution and says which rules it breaks. `registry` lists them."""
