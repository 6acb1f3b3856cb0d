"""Programs in any language as simulated hosts, over Maelstrom's protocol (docs/course/any-language.md)."""
