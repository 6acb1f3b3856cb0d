"""The commands of the course: `lab` and `gym`."""
