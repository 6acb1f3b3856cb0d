"""Keeps each set in one document. W is the write concern, and reads are linearizable."""

import json
import os
import sys

try:
    import pymongo
except ImportError:
    sys.exit(f"the client needs a library: {sys.executable} -m pip install pymongo")

members = ",".join(f"mongodb-{number}.mongodb" for number in range(3))
url = f"mongodb://{members}/?replicaSet=rs&w={os.environ['W']}&readConcernLevel=linearizable"
timeout = float(os.environ["CAPSTAN_TIMEOUT"]) * 800
sets = pymongo.MongoClient(url, retryWrites=False, timeoutMS=timeout, heartbeatFrequencyMS=1000).test.sets

for line in sys.stdin:
    request = json.loads(line)
    answer, document = {"id": request["id"], "type": "ok"}, {"_id": request.get("key")}
    try:
        if request["f"] == "open":
            # A first primary that is cut off before any majority commit cannot roll back, and crashes at every start.
            sets.with_options(write_concern=pymongo.WriteConcern("majority")).insert_one({})
        elif request["f"] == "add":
            sets.update_one(document, {"$push": {"elements": request["value"]}}, upsert=True)
        else:
            answer["value"] = (sets.find_one(document) or {}).get("elements", [])
    except pymongo.errors.PyMongoError as error:
        answer |= {"type": "unknown", "error": str(error)[:200]}
    print(json.dumps(answer), flush=True)
