"""Anomalies of transactions, as Elle finds them."""
