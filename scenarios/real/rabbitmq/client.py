"""Uses durable queues of the type QUEUE_TYPE, with persistent messages and confirms. A client stays with one node."""

import json
import os
import sys

try:
    import pika
except ImportError:
    sys.exit(f"the client needs a library: {sys.executable} -m pip install 'pika<2'")

node = pika.URLParameters(f"amqp://client:not-a-secret@rabbitmq-{int(os.environ['CAPSTAN_CLIENT']) % 3}.rabbitmq")
kind, connection, channel = os.environ["QUEUE_TYPE"], None, None

for line in sys.stdin:
    request = json.loads(line)
    answer, queue = {"id": request["id"], "type": "fail"}, f"{kind}-{request.get('key')}"
    try:
        if connection is None or not connection.is_open:
            connection = pika.BlockingConnection(node)
        if channel is None or not channel.is_open:
            channel, declared = connection.channel(), set()
            channel.confirm_delivery()
        if request["f"] != "open" and queue not in declared:
            channel.queue_declare(queue, durable=True, arguments={"x-queue-type": kind})
            declared.add(queue)
        if request["f"] == "enqueue":
            answer["type"] = "unknown"
            persistent = pika.BasicProperties(delivery_mode=2)
            channel.basic_publish("", queue, str(request["value"]), persistent, mandatory=True)
        elif request["f"] == "dequeue":
            delivery, _, body = channel.basic_get(queue)
            if delivery:
                answer["type"] = "unknown"  # until the ack, an error puts the message back
                channel.basic_ack(delivery.delivery_tag)
            answer["value"] = int(body) if delivery else None
        answer["type"] = "ok"
    except Exception as error:
        answer["error"] = repr(error)[:200]
    print(json.dumps(answer), flush=True)
