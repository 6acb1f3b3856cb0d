"""The journal: the records of messages, events, shown states and decisions that each host writes."""
