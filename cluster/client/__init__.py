"""The client library of all components but the apiserver: typed verbs, informers, work queues, leader election.

client = Client(Rpc(host, keepalive=timing.watch_keepalive), config.apiservers, timeout=timing.request_timeout)
informers = InformerSet(client, timing)
pods = informers.add("Pod", fields="spec.nodeName=worker-1")
pods.on_change(lambda old, new: queue.add(key_of(new or old)))
async with asyncio.TaskGroup() as group:
    group.create_task(informers.run())
    await informers.wait_synced()
    informers.cache.get("Pod", "default", "web-1")
"""
