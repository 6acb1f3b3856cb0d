"""The controllers of service accounts, tokens, certificates and roles."""
