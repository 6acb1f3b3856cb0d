"""Files that only Pyodide runs. They import nothing of Capstan at their top, since they make it importable.

bundles     imports modules from the site's bundles, and stands in for the libraries that a browser lacks
packing     makes those bundles, in Pyodide under Node, whose Python has to compile them
aes_gcm     the cipher of Secrets in the store, in place of the library `cryptography`
orjson      the part of that library that Capstan uses, on Python's own `json`
"""
