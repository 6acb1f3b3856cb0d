"""The CAP experiment: what a store gives up when a partition divides it."""
