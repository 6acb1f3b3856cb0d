"""Sends the same requests to Capstan and to Kubernetes' own control plane, and compares the answers.

`cases` defines a case as data. `upstream` and `ours` are the two servers on which it is played.

The cases come from these modules:

    generated, changes    one field of a valid object in bases/ is changed, as the schema from `openapi` suggests
    patches, reads        the same objects are patched, read and deleted
    requests, manifests   requests that are written out, and published objects
    scenarios, settling   the controllers act on objects, with simulated nodes

`compare` finds what differs between two answers, and `known` reads the list of the differences that stay. `suite`
runs the cases, and `report` prints the figures.
"""
