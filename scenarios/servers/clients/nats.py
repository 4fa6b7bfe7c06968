"""nats.py NUMBER SERVER...: uses the last message of each subject of a JetStream stream as a register.

It writes its history to standard output, one line before and one after each operation. `nats.py create` creates the stream.
"""
import base64, itertools, json, random, socket, sys, time


class Connection:
    def __init__(self, server):
        self.socket = socket.create_connection((server, 4222), timeout=1)
        self.lines = self.socket.makefile("rb")
        self.inbox = f"inbox.{random.getrandbits(64)}"
        self.socket.sendall(f'CONNECT {{"verbose": false}}\r\nSUB {self.inbox} 1\r\n'.encode())

    def request(self, subject, value):
        body = json.dumps(value)
        self.socket.sendall(f"PUB {subject} {self.inbox} {len(body)}\r\n{body}\r\n".encode())
        for line in self.lines:
            if line.startswith(b"PING"):
                self.socket.sendall(b"PONG\r\n")
            elif line.startswith(b"MSG"):
                reply = json.loads(self.lines.read(int(line.split()[-1]) + 2))
                # 10037 says that the subject has no message.
                if "error" in reply and reply["error"].get("err_code") != 10037:
                    raise OSError(reply["error"].get("description"))
                return reply
        raise OSError("the connection was closed")


def report(**fields):
    print(json.dumps(fields), flush=True)


def read(connection, key):
    # A deposed leader answers reads from its own state. It cannot commit a message, so one is published first.
    connection.request("kv.barrier", 0)
    message = connection.request("$JS.API.STREAM.MSG.GET.kv", {"last_by_subj": f"kv.{key}"}).get("message")
    return message and int(base64.b64decode(message["data"]))


if sys.argv[1] == "create":
    Connection("localhost").request("$JS.API.STREAM.CREATE.kv", {"name": "kv", "subjects": ["kv.*"], "storage": "file", "num_replicas": 3})
    sys.exit()

number, servers, connection = int(sys.argv[1]), sys.argv[2:], None
for value in itertools.count(number * 100_000):
    time.sleep(random.uniform(0.1, 0.4))
    key, writes = f"k{random.randrange(8)}", random.random() < 0.5
    report(type="invoke", f="write" if writes else "read", key=key, value=value if writes else None)
    try:
        connection = connection or Connection(random.choice(servers))
        if writes:
            connection.request(f"kv.{key}", value)
        report(type="ok", value=value if writes else read(connection, key))
    except OSError as error:
        report(type="info" if connection else "fail", error=str(error))
        connection = None
