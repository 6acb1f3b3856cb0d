"""Histories: the operations of clients and everything else that a run recorded, and the formats of history files."""
