"""The cluster's certificate authority, certificates, token keys and encryption keys.

`certificate_store` keeps them as files in the cluster's folder; the other modules work on values. Private keys are
P-256: fast to generate, and supported by every client.
"""
