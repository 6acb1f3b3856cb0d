"""The parts of a store member (store/member.py).

`kv_service.py`, `watch_service.py` and `admin_service.py` serve requests; `commands.py` has their format,
`interface.py` what they use of the member. `state_machine.py` applies the log, `storage.py` keeps it on the disk.
`switches.py` is for control runs.
"""
