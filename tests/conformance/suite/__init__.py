"""Runs Kubernetes' conformance tests against Capstan: `make conformance` (docs/reference/conformance.md).

| file | job |
| --- | --- |
| tests.tsv, listing.py | the tests of Kubernetes 1.36 |
| known.yaml, verdicts.py | the known failures, and whether a run is as expected |
| programs.py, images.py | what is built from Debian's packages |
| clusters.py, running.py | where and how a test runs |
"""
