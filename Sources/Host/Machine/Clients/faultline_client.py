"""A framework for clients that read Faultline operations as JSON lines. See docs/how-to/clients.md.

A subclass of `Client` implements a few key-value methods, with strings as keys and values. The workload operations
are built on these methods, and a subclass can override any operation.
"""

import contextlib
import encodings.idna  # Preloaded so that forked workers do not each import it when they first connect.
import json
import os
import signal
import sys
import zlib


class ClientError(Exception):
    """An error in the client's own words. The ID of a finding contains its `code`, if any, instead of its message."""

    code = None

    def __init__(self, *arguments, code=None):
        super().__init__(*arguments)
        self.code = code or self.code


class Failed(ClientError):
    """The operation did not take effect and never will."""


class Conflict(Failed):
    """The server rejected the operation because it conflicted with another one. This does not count as an outage."""

    def __str__(self):
        return "conflict: " + super().__str__()


class Malformed(Exception):
    """The server reported success, but its response cannot be parsed. This counts as a violation."""


class Client:
    """A connection to the node `server`. `options` holds the client options from the scenario."""

    is_in_transaction = False
    # Whether the current operation belongs to the settle or the verify phase.
    is_probing = False
    # The W3C trace context of the current operation, if a server exports traces.
    traceparent = None

    def __init__(self, server, options):
        self.server, self.options = server, options
        self.connect()

    def port(self, usual):
        return int(self.options.get("port", usual))

    def is_failure(self, error):
        """Returns whether an exception proves that the operation had no effect. If not, the outcome is unknown."""
        return False

    def is_conflict(self, error):
        """Returns whether an exception means that the server aborted the operation because of a conflict."""
        return False

    def rollback(self):
        """Rolls back the current transaction after a conflict."""

    def close(self):
        """Closes the connection before the client is replaced, as it is after any exception other than a conflict."""

    # A subclass must implement `connect()`, `get(key)` and `put(key, text)`. Some workloads also need
    # `delete(key)`, `begin()`, `commit()` or `cas(key, old, new)`, which returns whether the key had the value
    # `old`. The value of a missing key is None.

    @contextlib.contextmanager
    def transaction(self):
        try:
            self.is_in_transaction = True
            self.begin()
            yield
        except (AssertionError, Failed, Malformed, *MISTAKES):
            raise
        except Exception as error:
            if is_parse_error(error):
                raise
            # The transaction cannot commit: no commit was sent, and `serve` rolls back or closes the connection.
            raise (Conflict if self.is_conflict(error) else Failed)(describe(error)) from error
        finally:
            self.is_in_transaction = False
        self.commit()

    def update(self, key, change):
        """Atomically replaces the key's value with `change(value)` and returns the old value."""
        if self.is_in_transaction:
            old = self.get(key)
            self.put(key, change(old))
            return old
        for _ in range(20):
            old = self.get(key)
            if self.cas(key, old, change(old)):
                return old
        raise Conflict("the key keeps changing", code="conflict")

    def append(self, key, element):
        self.update(key, lambda old: joined(numbers(old) + [element]))

    def get_list(self, key):
        return numbers(self.get(key))

    def increment(self, key, amount):
        return int(self.update(key, lambda old: str(number(old or 0) + amount)) or 0) + amount

    def txn(self, steps, has_lists):
        request = json.dumps(steps).encode()
        with self.transaction():
            for step in steps:
                kind, key, value = step[0], str(step[1]), step[2]
                if kind == "r":
                    step[2] = self.get_list(key) if has_lists else number(self.get(key))
                elif kind == "w":
                    self.put(key, str(value))
                else:
                    self.append(key, value)
            # The decision depends only on this transaction, so removing other transactions does not change it.
            period = 0 if self.is_probing else int(self.options.get("rollback_every", 0))
            if period and zlib.crc32(request) % period == 0:
                raise Conflict("the client has rolled back on purpose", code="conflict")
        return steps

    def transfer(self, source, target, amount, initial):
        with self.transaction():
            own, other = (number(self.get(str(account)) or initial) for account in (source, target))
            if own >= amount:
                self.put(str(source), str(own - amount))
                self.put(str(target), str(other + amount))
        return own >= amount

    def balances(self, accounts, initial):
        with self.transaction():
            return [number(self.get(str(account)) or initial) for account in range(accounts)]

    def enqueue(self, element):
        self.append("queue", element)

    def dequeue(self):
        return next(iter(numbers(self.update("queue", lambda old: joined(numbers(old)[1:])))), None)

    def drain(self):
        return numbers(self.update("queue", lambda old: ""))

    def send(self, log, message):
        return len(numbers(self.update(log, lambda old: joined(numbers(old) + [message]))))

    def poll(self, log, offset):
        return list(enumerate(self.get_list(log)))[offset:]

    def commit_offsets(self, offsets):
        try:
            for log, offset in offsets.items():
                self.put(f"offset-{log}", str(offset))
        except Exception as error:
            # The outcome is unknown, because earlier offsets may already be committed.
            raise OSError(describe(error)) from error

    def perform(self, workload, f, key=None, value=None, expected=None, traceparent=None, **_):
        """Performs a workload operation and returns its result."""
        self.traceparent = traceparent
        if workload in ("register", "lin-kv"):
            if f == "cas":
                return self.cas(key, None if expected is None else str(expected), str(value))
            if f == "get":
                return number(self.get(key))
            if f == "put":
                return self.put(key, str(value))
            return self.append(key, value) if f in ("append", "add") else getattr(self, f)(key)
        if workload.endswith("counter"):
            return number(self.get("counter") or 0) if f == "read" else self.increment("counter", value)
        if workload in ("set-full", "g-set"):
            return self.get_list("set") if f == "read" else self.append("set", value)
        return {
            "txn": lambda: self.txn(value, workload == "list-append"),
            "transfer": lambda: self.transfer(value["from"], value["to"], value["amount"], value["initial"]),
            "read": lambda: self.balances(value["accounts"], value["initial"]),
            "generate": lambda: self.increment("ids", 1),
            "enqueue": lambda: self.enqueue(value),
            "dequeue": lambda: self.dequeue(),
            "drain": lambda: self.drain(),
            "send": lambda: self.send(key, value),
            "poll": lambda: {log: self.poll(log, offset) for log, offset in value.items()},
            "commit_offsets": lambda: self.commit_offsets(value),
            "list_committed_offsets": lambda: {log: number(self.get(f"offset-{log}")) for log in value},
            "acquire": lambda: self.acquire() if value is None else self.renew() or value,
            "release": lambda: None if value is None else self.release(),
            "put": lambda: self.change(key, value),
            "delete": lambda: self.change(key, None),
            "compact": lambda: None if value is None else self.compact(value),
            "watch": lambda: self.watch(value),
        }[f]()


class OptimisticClient(Client):
    """A client for stores with optimistic concurrency control, which validate a transaction's reads at commit time.

    A subclass must implement `read(key)`, `write(key, text)` and `write_if(versions, texts)`. `read` returns the
    value and its version. `write_if` writes only if all keys still have `versions`, and returns whether it wrote.
    """

    def begin(self):
        self.versions, self.texts, self.written = {}, {}, {}

    def get(self, key):
        if not self.is_in_transaction:
            return self.read(key)[0]
        if key not in self.texts:
            self.texts[key], self.versions[key] = self.read(key)
        return self.texts[key]

    def put(self, key, text):
        if not self.is_in_transaction:
            self.write(key, text)
        else:
            self.texts[key] = self.written[key] = text

    def commit(self):
        if not self.write_if(self.versions, self.written):
            raise Conflict("a key has changed since it was read", code="conflict")

    def cas(self, key, old, new):
        while True:
            text, version = self.read(key)
            if text != old or self.write_if({key: version}, {key: new}):
                return text == old


# Exceptions that indicate a client bug. They terminate the client so that they are not blamed on the server.
MISTAKES = (AttributeError, ImportError, NameError, TypeError)


def number(text):
    try:
        return None if text is None else int(text)
    except ValueError as error:
        if not is_parse_error(error):
            raise
        raise Malformed(f"found {text[:100]!r}; expected an integer") from None


def is_parse_error(error):
    """Returns whether an exception is a parse error. Empty input, as from a closed connection, does not count."""
    if isinstance(error, json.JSONDecodeError):
        return bool(error.doc)
    message = str(error)
    is_bad_integer = message.startswith("invalid literal for int()") and not message.endswith("''")
    return isinstance(error, UnicodeDecodeError) or isinstance(error, ValueError) and is_bad_integer


def numbers(text):
    return [number(word) for word in (text or "").split(",") if word]


def joined(elements):
    return ",".join(map(str, elements))


def describe(error):
    text = " ".join(str(error).split())[:200]
    return text if isinstance(error, ClientError) else f"{type(error).__name__}: {text}"


def error_code(error):
    """Returns the code of an exception or of one that it wraps, or None if there is none."""
    own = error.code if isinstance(error, ClientError) else None
    return own or error.__cause__ and error_code(error.__cause__)


def fork_worker():
    """Forks a worker process, and forks a replacement each time SIGALRM kills the worker on an operation timeout.

    Returns only in a worker: True in the first one and False in replacements. Forking is much faster than having
    Faultline kill the whole client and restart Python.
    """
    is_first = True
    while child := os.fork():
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        if code != -signal.SIGALRM:
            sys.exit(code)
        print(json.dumps({"type": "info", "error": "timeout", "code": "timeout"}), flush=True)
        is_first = False
    return is_first


def serve(kind):
    """Reads operations from standard input, runs them on instances of the class `kind`, and prints the outcomes."""
    options = json.loads(os.environ["FAULTLINE_OPTIONS"])
    keeps_clients = "FAULTLINE_KEEP_CLIENTS" in os.environ
    clients = {}

    def client_of(server):
        if server not in clients:
            try:
                clients[server] = kind(server, options)
            except MISTAKES:
                raise
            except Exception as error:
                raise Failed(describe(error)) from error
        return clients[server]

    def disconnect(server):
        with contextlib.suppress(Exception):
            clients.pop(server).close()

    # This variable is set only for built-in clients. Custom clients may use threads, which do not survive a fork.
    timeout = int(os.environ.get("FAULTLINE_TIMEOUT_NS", 0)) / 1e9
    if not timeout or fork_worker():
        with contextlib.suppress(Failed):
            client_of(os.environ["FAULTLINE_SERVER"])
    for line in sys.stdin:
        operation = json.loads(line)
        probe = operation.pop("probe", None)
        Client.is_probing = probe is not None
        if timeout:
            signal.setitimer(signal.ITIMER_REAL, (probe["timeout_ns"] / 1e9 if probe else timeout) * 0.999)
            for server in list(clients) if probe and probe["reconnect"] else []:
                disconnect(server)
        try:
            outcome = {"type": "ok", "value": client_of(operation["server"]).perform(**operation)}
        except AssertionError as error:
            outcome = {"type": "violation", "error": str(error)}
        except Malformed as error:
            outcome = {"type": "malformed", "error": str(error)}
        except MISTAKES:
            raise
        except Exception as error:
            client = clients.get(operation["server"])
            code = error_code(error)
            if client and client.is_conflict(error):
                error = Conflict(describe(error))
            has_failed = isinstance(error, Failed) or client.is_failure(error)
            outcome = {"type": "fail" if has_failed else "info", "error": describe(error), "code": code}
            # A built-in client parses only complete, successful responses. A custom client may have parsed an error
            # page, so it exits instead, which makes the run inconclusive.
            if timeout and isinstance(error, ValueError):
                outcome["type"] = "malformed"
            elif is_parse_error(error) and not has_failed:
                raise
            if client and not (isinstance(error, Conflict) and rolls_back(client)) and not keeps_clients:
                disconnect(operation["server"])
                outcome["replaced"] = True
        if timeout:
            signal.setitimer(signal.ITIMER_REAL, 0)
        print(json.dumps(outcome), flush=True)


def rolls_back(client):
    try:
        client.rollback()
        return True
    except Exception:
        return False
