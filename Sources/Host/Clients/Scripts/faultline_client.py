"""A framework for clients that read Faultline operations as JSON lines. See docs/how-to/clients.md.

A subclass of `Client` implements a few key-value methods, with strings as keys and values. Faultline builds the
operations of the workloads on these methods.
"""

import contextlib
import encodings.idna  # Preloaded so that forked workers do not each import it when they first connect.
import gc
import json
import os
import signal
import sys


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

    def perform(self, workload, f, key=None, value=None, expected=None, **_):
        """Performs a whole operation and returns its result, or NotImplemented if the methods should be used instead."""
        return NotImplemented


class OptimisticClient(Client):
    """A client for stores with optimistic concurrency control, which validate a transaction's reads at commit time.

    A subclass must implement `read(key)`, `write(key, text)` and `write_if(versions, texts)`. `read` returns the
    value and its version. `write_if` writes only if all keys still have `versions`, and returns whether it wrote.
    """

    def get(self, key):
        return self.read(key)[0]

    def put(self, key, text):
        self.write(key, text)


class Timeout(BaseException):
    """Interrupts an operation. It is no `Exception`, so that a driver does not catch it."""


WITHOUT_RESULT = "put", "delete", "begin", "commit", "rollback", "append", "enqueue", "renew", "release", "compact"

# Exceptions that indicate a client bug. They terminate the client so that they are not blamed on the server.
MISTAKES = (AttributeError, ImportError, NameError, TypeError)


def is_parse_error(error):
    """Returns whether an exception is a parse error. Empty input, as from a closed connection, does not count."""
    if isinstance(error, json.JSONDecodeError):
        return bool(error.doc)
    message = str(error)
    is_bad_integer = message.startswith("invalid literal for int()") and not message.endswith("''")
    return isinstance(error, UnicodeDecodeError) or isinstance(error, ValueError) and is_bad_integer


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
        print(json.dumps({"type": "info", "error": "timeout", "code": "timeout", "replaced": True}), flush=True)
        is_first = False
    return is_first


def interrupt(*_):
    raise Timeout


def encode(value):
    """Converts what JSON lacks, such as bytes, a set or a decimal number."""
    return value.decode(errors="replace") if isinstance(value, bytes) else list(value) if hasattr(value, "__iter__") else str(value)


def call(client, method, arguments):
    """Calls a method of a store. Versions stay here, because they can be of any type."""
    versions = vars(client).setdefault("_versions", {})
    if method == "write_if":
        arguments[0] = {key: versions.pop(key) for key in arguments[0]}
    result = getattr(client, method)(*arguments)
    if method == "read":
        text, versions[arguments[0]] = result
        return text, None
    return None if method in WITHOUT_RESULT else result


def serve(kind):
    """Reads operations from standard input, runs them on instances of the class `kind`, and prints the outcomes."""
    options = json.loads(os.environ["FAULTLINE_OPTIONS"])
    keeps_clients = "FAULTLINE_KEEP_CLIENTS" in os.environ
    is_built_in = "FAULTLINE_BUILT_IN" in os.environ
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

    def perform(line):
        for server in list(clients) if line.pop("reconnect", False) and not keeps_clients else []:
            disconnect(server)
        client = client_of(line["server"])
        client.traceparent = line.get("traceparent")
        if "method" in line:
            return {"type": "ok", "value": call(client, line["method"], line["arguments"])}
        if (value := client.perform(**line)) is not NotImplemented:
            return {"type": "ok", "value": value}
        return {"type": "store", "methods": [name for name in dir(kind) if callable(getattr(kind, name)) and name[0] != "_"]}

    def outcome_of(error, server):
        client = clients.get(server)
        code = error_code(error)
        if client and client.is_conflict(error):
            error = Conflict(describe(error))
        has_failed = isinstance(error, Failed) or client and client.is_failure(error)
        outcome = {"type": "fail" if has_failed else "info", "error": describe(error), "code": code}
        # A built-in client parses only complete, successful responses. A custom client may have parsed an error
        # page, so it exits instead, which makes the run inconclusive.
        if is_built_in and isinstance(error, ValueError):
            outcome["type"] = "malformed"
        elif is_parse_error(error) and not has_failed:
            raise error
        if client and not (isinstance(error, Conflict) and rolls_back(client)) and not keeps_clients:
            disconnect(server)
            outcome["replaced"] = True
        return outcome

    def respond(line):
        try:
            return perform(line)
        except AssertionError as error:
            return {"type": "violation", "error": str(error)}
        except Malformed as error:
            return {"type": "malformed", "error": str(error)}
        except MISTAKES:
            raise
        except Exception as error:
            return outcome_of(error, line["server"])

    # No handler runs while a driver blocks in C, but custom clients may use threads, which do not survive a fork.
    if not is_built_in:
        signal.signal(signal.SIGALRM, interrupt)
    if not is_built_in or fork_worker():
        with contextlib.suppress(Failed):
            client_of(os.environ["FAULTLINE_SERVER"])
    for line in map(json.loads, sys.stdin):
        seconds = line.pop("timeout_ns") / 1e9
        try:
            signal.setitimer(signal.ITIMER_REAL, 0 if keeps_clients else max(seconds * 0.999, 1e-6))
            outcome = respond(line)
            signal.setitimer(signal.ITIMER_REAL, 0)
        except Timeout:
            disconnect(line["server"])
            outcome = {"type": "info", "error": "timeout", "code": "timeout", "replaced": True}
        if outcome.get("replaced"):
            # This closes the sockets of a client that has a reference cycle, and no `close`.
            gc.collect()
        print(json.dumps(outcome, default=encode), flush=True)


def rolls_back(client):
    try:
        client.rollback()
        return True
    except Exception:
        return False
