"""Reads and writes three keys in a replica set of MongoDB, and prints the history. With `initiate`, it creates the set."""

import json
import random
import sys
import time

import pymongo

NODES = ["n1", "n2", "n3"]


def report(**fields):
    print(json.dumps(fields), flush=True)


def initiate():
    members = [{"_id": number, "host": name} for number, name in enumerate(NODES)]
    settings = {"electionTimeoutMillis": 2000, "heartbeatIntervalMillis": 500}
    admin = pymongo.MongoClient("localhost", directConnection=True).admin
    admin.command("replSetInitiate", {"_id": "set", "members": members, "settings": settings})
    # The driver waits for a primary.
    pymongo.MongoClient(NODES, replicaSet="set", w="majority").test.start.insert_one({})


def work():
    client = pymongo.MongoClient(NODES, replicaSet="set", w="majority", readConcernLevel="linearizable", timeoutMS=1000)
    registers = client.test.registers
    while True:
        key, value = f"k{random.randrange(3)}", random.randrange(10**6)
        try:
            if random.random() < 0.5:
                report(type="invoke", f="write", key=key, value=value)
                registers.replace_one({"_id": key}, {"value": value}, upsert=True)
                report(type="ok")
            else:
                report(type="invoke", f="read", key=key)
                report(type="ok", value=(registers.find_one({"_id": key}) or {}).get("value"))
        except pymongo.errors.PyMongoError as error:
            report(type="info", error=type(error).__name__)
        time.sleep(0.2)


initiate() if sys.argv[1:] == ["initiate"] else work()
