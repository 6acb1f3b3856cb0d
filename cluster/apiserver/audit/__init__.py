"""The audit policy and its log."""
