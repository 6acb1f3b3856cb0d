- place: server.py
  old: 'PERIOD = 0.1'
  new:
    - 'PERIOD = 0.05'
    - 'PERIOD = 0.2'
  why: The server still pings often enough.
- place: server.py Server.__init__
  old: 'self.view = {"number": 0, "role": "idle", "backup": None}'
  new:
    - 'self.view = {"number": -1, "role": "idle", "backup": None}'
    - 'self.view = {"number": 1, "role": "idle", "backup": None}'
  why: An idle server uses no number of a view.
- place: server.py Server.__init__
  old: 'self.ready = 0 # the latest view whose state this server has handed over or received'
  new:
    - 'self.ready = -1 # the latest view whose state this server has handed over or received'
    - 'self.ready = 1 # the latest view whose state this server has handed over or received'
  why: The first view has no backup, so nothing is handed over in it.
- place: server.py Server.ask
  old: 'return None'
  new:
    - 'pass'
  why: The function returns None anyway.
- place: server.py Server.ping
  old: 'self.host.show(role=self.view["role"], view=self.view["number"], ready=self.ready)'
  new:
    - 'pass'
  why: A shown state earns no points.
- place: server.py Server.tell_backup
  old: 'await asyncio.sleep(PERIOD / 4)'
  new:
    - 'pass'
    - 'await asyncio.sleep(PERIOD * 4)'
    - 'await asyncio.sleep(PERIOD / 3)'
    - 'await asyncio.sleep(PERIOD / 5)'
  why: The message is still repeated soon enough.
- place: server.py Server.tell_backup
  old: 'return False'
  new:
    - 'pass'
  why: None is false too.
- place: server.py Server.act_as_primary
  old: 'if view["role"] == "primary" and self.ready < view["number"]:'
  new:
    - 'if view["role"] == "primary" and self.ready != view["number"]:'
  why: '`ready` is never above the number of the view.'
- place: server.py Server.act_as_backup
  old: 'is_current = number == self.view["number"] and self.view["role"] == "backup"'
  new:
    - 'is_current = number == self.view["number"] and True'
  why: Only a restarted backup has this view and another role. Its earlier start is dead, so it cannot have replaced the primary.
- place: server.py Server.act_as_backup
  old: 'elif is_current and self.ready < number:'
  new:
    - 'elif True and self.ready < number:'
    - 'elif is_current and self.ready != number:'
  why: A state of another view is replaced by the right one before this server can become the primary.
