"""Programs in any language as hosts of the simulated network, over Maelstrom's protocol (docs/any-language.md)."""
