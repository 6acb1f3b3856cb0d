"""Finds why a trial has done harm. `kinds` has a class for each cause."""
