format: 1
title: Exactly once, over a network that loses and repeats
version: 3
hours: 3
trials: [once]
parameters:
  retry_seconds: [0.05, 0.1, 0.2, 0.4]
search: once
requires: all-answered
checks: {all-answered: 20, executed-once: 30, right-answer: 20, bounded-memory: 14, retries-in-time: 10}
questions:
  requests: A fifth of all messages is lost and a fifth is late. How many requests do the clients send for 36 operations?
  copies: How many more requests than operations reach the server?
  longest-wait: How many seconds does the slowest operation take?
