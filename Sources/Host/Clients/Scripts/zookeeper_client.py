"""The built-in client for ZooKeeper. Each key is a znode under the root."""

import contextlib

from kazoo import exceptions
from kazoo.client import KazooClient

from faultline_client import Conflict, Failed, OptimisticClient, serve

CONFLICTS = exceptions.BadVersionError, exceptions.NodeExistsError, exceptions.NoNodeError


class ZooKeeperClient(OptimisticClient):
    def connect(self):
        option = self.options.get
        account = [("digest", f"{option('user')}:{option('password', '')}")] if option("user") else None
        address = f"{self.server}:{self.port(2181)}"
        self.client = KazooClient(address, timeout=float(option("lease", 2)), auth_data=account)
        self.client.start(timeout=0.5)

    def close(self):
        self.client.stop()
        self.client.close()

    def is_conflict(self, error):
        return isinstance(error, exceptions.LockTimeout)

    def is_failure(self, error):
        return isinstance(error, exceptions.NotReadOnlyCallError)

    def read(self, key):
        if self.options.get("reads") != "local":
            # Only a write proves that the server is up to date. A `sync` can succeed through a deposed leader.
            self.client.set("/", b"")
        try:
            data, status = self.client.get(f"/{key}")
        except exceptions.NoNodeError:
            return None, None
        return None if data == b"absent" else data.decode(), status.version

    def write(self, key, text):
        with contextlib.suppress(exceptions.NodeExistsError):
            return self.client.create(f"/{key}", text.encode())
        self.client.set(f"/{key}", text.encode())

    def delete(self, key):
        # Write a tombstone, because a deleted and recreated znode would restart at version 0.
        self.write(key, "absent")

    def write_if(self, versions, texts):
        versions = {**{key: self.read(key)[1] for key in texts if key not in versions}, **versions}
        request = self.client.transaction()
        for key, version in versions.items():
            if version is None:
                request.create(f"/{key}", texts.get(key, "absent").encode())
            elif key in texts:
                request.set_data(f"/{key}", texts[key].encode(), version)
            else:
                request.check(f"/{key}", version)
        errors = [result for result in request.commit() if isinstance(result, Exception)]
        if errors and not any(isinstance(error, CONFLICTS) for error in errors):
            raise errors[0]
        return not errors

    def acquire(self):
        self.lock = self.client.Lock("/lock")
        if not self.lock.acquire(timeout=0.5):
            raise Conflict("the lock is taken", code="lock-is-taken")
        return int(self.lock.node[-10:])

    def renew(self):
        try:
            self.client.set(f"/lock/{self.lock.node}", b"")
        except exceptions.NoNodeError:
            raise Failed("the session has expired", code="session-expired") from None

    def release(self):
        self.lock.release()


serve(ZooKeeperClient)
