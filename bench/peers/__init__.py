"""The systems that Capstan is measured against, each driven as its users drive it."""
