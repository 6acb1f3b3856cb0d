"""The verbs on objects: `reads.py` answers get, list and watch, `writes.py` carries out create, update, patch and
delete.

decoder, strategy, subresources, field_manager     what a request makes of an object before it is stored
eviction, csr_approval, service_allocator          pods/eviction, approvals, addresses and ports of Services
all_kinds, computed_kinds, metrics_api             requests for all kinds at once; kinds that are not stored
"""
