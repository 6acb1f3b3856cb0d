"""Objects in the store, and the watch cache of an apiserver.

objects       one key an object; `ObjectStorage.commit` writes one in a guarded transaction
cacher        reads the store's watch into `watch_cache` and on to the `broadcaster`, which has all watches
encryption    encryption at rest
"""
