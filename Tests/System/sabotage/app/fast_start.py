"""Replaces slow imports with the small parts of them that the programs in this directory use.

A cell starts Python dozens of times. `json`, `socket`, `signal` and `contextlib` import `re`, `enum` and `collections`, which
triples the time of each start. The C modules underneath them import nothing.
"""

import _json
import _signal
import _socket
import os
import sys

Namespace = type(sys.implementation)
scan = _json.make_scanner(
    Namespace(strict=True, object_hook=None, object_pairs_hook=None, parse_float=float, parse_int=int, parse_constant=float)
)
encode = _json.make_encoder(None, None, _json.encode_basestring_ascii, None, ": ", ", ", False, False, True)


class JSONDecodeError(ValueError):
    def __init__(self, message, doc, position):
        super().__init__(f"{message} at character {position}")
        self.doc = doc


def loads(text):
    text = (text.decode() if isinstance(text, bytes) else text).strip()
    try:
        value, end = scan(text, 0)
    except StopIteration as error:
        raise JSONDecodeError("Expecting value", text, error.value) from None
    if end < len(text):
        raise JSONDecodeError("Extra data", text, end)
    return value


class Suppress:
    def __init__(self, kind):
        self.kind = kind

    def __enter__(self):
        pass

    def __exit__(self, kind, error, traceback):
        return isinstance(error, self.kind)


def connect(host):
    """Returns a stream that reads from a new connection. Write to it with `send`."""
    connection = _socket.socket()
    connection.connect((host.encode(), 80))
    return open(connection.detach(), "rb")


def send(stream, text):
    os.write(stream.fileno(), text.encode())


json = Namespace(loads=loads, dumps=lambda value, default=None: "".join(encode(value, 0)), JSONDecodeError=JSONDecodeError)
sys.modules |= {
    "json": json,
    "json.decoder": json,
    "signal": _signal,
    "contextlib": Namespace(suppress=Suppress),
    "encodings.idna": Namespace(),
}
