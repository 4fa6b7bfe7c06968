"""Echoes on ports 7 and 8. `last?` returns the previous request, and `bye` closes the connection."""

import contextlib
import socketserver
import threading

last = b""


class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        global last
        with contextlib.suppress(OSError):
            while (data := self.request.recv(65536)) not in (b"", b"bye"):
                last = last if data == b"last?" else data
                self.request.sendall(last)


socketserver.ThreadingTCPServer.allow_reuse_address = True
threading.Thread(target=socketserver.ThreadingTCPServer(("", 8), Echo).serve_forever, args=[3600]).start()
socketserver.ThreadingTCPServer(("", 7), Echo).serve_forever(3600)
