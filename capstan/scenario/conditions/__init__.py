"""The conditions of `await` and `expect` as a scenario writes them."""
