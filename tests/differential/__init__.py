"""Sends the same requests to Capstan and to Kubernetes' own control plane, and compares the answers.

upstream, ours       the two servers, each with `send` and `wait`
cases                a case as data, and how it is played on a server
openapi, bases/      Kubernetes' schemas, and valid objects of every kind
changes, generated   one field of such an object is changed, by seed
compare              what differs between two answers
known                the differences that stay, with their reasons (known.yaml)
suite, report        the run, and its figures
"""
