"""The built-in client for MongoDB. It always sends requests to the primary of the replica set."""

import pymongo

from faultline_client import Client, serve

# Error codes for definite failures: the server is not the primary (10107, 13435) or aborted the transaction (251).
REFUSALS = 10107, 13435, 251


class MongoClient(Client):
    session = None

    def connect(self):
        address = self.server, self.port(27017)
        with pymongo.MongoClient(*address, directConnection=True) as node:
            name = node.admin.command("ismaster").get("setName")
        writers = self.options.get("write_concern", "majority")
        self.client = pymongo.MongoClient(
            *address, replicaSet=name, retryWrites=False, retryReads=False, w=int(writers) if writers.isdigit() else writers,
            readConcernLevel=self.options.get("read_concern", "linearizable"),
            username=self.options.get("user"), password=self.options.get("password"),
        )
        self.keys = self.client.test.faultline
        self.client.admin.command("ping")

    def close(self):
        self.client.close()

    def is_conflict(self, error):
        return isinstance(error, pymongo.errors.OperationFailure) and error.code == 112

    def is_failure(self, error):
        errors = pymongo.errors
        if isinstance(error, errors.WriteConcernError) or not isinstance(error, errors.PyMongoError):
            return False
        details = getattr(error, "details", None)
        is_refused = isinstance(details, dict) and details.get("code") in REFUSALS
        is_unknown = error.has_error_label("UnknownTransactionCommitResult")
        return isinstance(error, errors.ServerSelectionTimeoutError) or is_refused and not is_unknown

    def begin(self):
        self.session = self.client.start_session()
        self.session.start_transaction(read_concern=pymongo.read_concern.ReadConcern("snapshot"))

    def commit(self):
        self.session.commit_transaction()
        self.rollback()

    def rollback(self):
        if self.session:
            self.session.end_session()
        self.session = None

    def get(self, key):
        return (self.keys.find_one({"_id": key}, session=self.session) or {}).get("v")

    def put(self, key, text):
        self.keys.replace_one({"_id": key}, {"v": text}, upsert=True, session=self.session)

    def delete(self, key):
        self.keys.delete_one({"_id": key})

    def append(self, key, element):
        change = [{"$set": {"v": {"$concat": [{"$ifNull": ["$v", ""]}, f",{element}"]}}}]
        self.keys.update_one({"_id": key}, change, upsert=True, session=self.session)

    def cas(self, key, old, new):
        if old is None:
            return self.keys.update_one({"_id": key}, {"$setOnInsert": {"v": new}}, upsert=True).upserted_id is not None
        return self.keys.update_one({"_id": key, "v": old}, {"$set": {"v": new}}).matched_count == 1


serve(MongoClient)
