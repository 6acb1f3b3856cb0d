"""The checks of sets, counters, banks, queues, ids, tokens and logs, for own clients, files and the course."""
