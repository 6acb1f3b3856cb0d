"""The answer as values (`result`), its `gate`, and its formats."""
