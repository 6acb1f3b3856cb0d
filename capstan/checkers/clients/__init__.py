"""What clients may rely on: sessions, watches, locks, availability."""
