"""The gym: incidents whose cause is hidden, and the judging of answers and remedies (docs/course/gym.md)."""
