"""The conformance tests of Kubernetes 1.36 that release 1.20 lacks, written from their published descriptions.

They speak only HTTPS and kubectl, so they run against any cluster. `catalog` lists them, and each `sig_*` module has
one subject. `client`, `expectations`, `objects` and `routines` hold what the subjects share.
"""
