"""The objects of the API as plain dicts in Kubernetes' JSON: their kinds, fields, defaults, validation and tables.

Each API group has a folder, as in Kubernetes' pkg/apis. To add a kind to a group:

    schema.py                     its fields, one line each: type, default, description for `kubectl explain`
    defaults.py, validation.py    defaults that depend on other fields, and rules that the schema cannot express
    printers.py                   its columns for `kubectl get`
    kinds.py                      its entry, which names the functions above
    cluster/api/kinds.py          its name, at the end of ORDER (a new group is also imported there)
"""
