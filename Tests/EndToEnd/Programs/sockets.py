"""Prints what a program sees of its sockets, one line for each case. The output is the same natively and hosted."""
import errno, fcntl, os, select, signal, struct, tempfile, termios, threading, time
from socket import *

# The thread that starts this program may block signals.
signal.pthread_sigmask(signal.SIG_SETMASK, [])
HOST = "127.0.0.1"
EVENTS = {name: getattr(select, "POLL" + name) for name in ["IN", "OUT", "RDHUP", "HUP", "ERR"]}


def attempt(call, *arguments):
    try:
        return call(*arguments)
    except OSError as error:
        return errno.errorcode.get(error.errno, "timeout")


def settle():
    time.sleep(0.05)


def events(sock):
    settle()
    poll = select.poll()
    poll.register(sock, sum(EVENTS.values()))
    return [name for _, found in poll.poll(0) for name, bit in EVENTS.items() if found & bit]


def error(sock):
    return errno.errorcode.get(sock.getsockopt(SOL_SOCKET, SO_ERROR))


def unread(sock):
    settle()
    return struct.unpack("i", fcntl.ioctl(sock, termios.FIONREAD, b"0000"))[0]


def new(*options, kind=SOCK_STREAM, at=None):
    sock = socket(AF_INET, kind)
    for option in options:
        sock.setsockopt(SOL_SOCKET, option, 1)
    if at:
        sock.bind(at)
    return sock


def pair():
    with create_server((HOST, 0)) as listener:
        return create_connection(listener.getsockname()), listener.accept()[0]


def reset(sock):
    sock.setsockopt(SOL_SOCKET, SO_LINGER, struct.pack("ii", 1, 0))
    sock.close()
    settle()


def later(call, *arguments):
    threading.Timer(0.1, call, arguments).start()


def unconnected():
    a = new()
    print("new socket", a.getsockname(), attempt(a.getpeername))
    print("unconnected read", attempt(a.recv, 1))
    print("unconnected write", attempt(a.send, b"x"))
    print("unconnected shutdown", attempt(a.shutdown, SHUT_WR))
    print("accept without listen", attempt(new().accept))
    print("kind", [a.getsockopt(SOL_SOCKET, name) for name in (SO_TYPE, SO_DOMAIN, SO_PROTOCOL, SO_ACCEPTCONN)])
    print("default options", a.getsockopt(SOL_SOCKET, SO_KEEPALIVE), a.getsockopt(IPPROTO_TCP, TCP_NODELAY))
    a.setsockopt(IPPROTO_TCP, TCP_USER_TIMEOUT, 1500)
    a.setsockopt(SOL_SOCKET, SO_RCVBUF, 20000)
    print("set options", a.getsockopt(IPPROTO_TCP, TCP_USER_TIMEOUT), a.getsockopt(SOL_SOCKET, SO_RCVBUF))
    print("invalid option", attempt(a.setsockopt, IPPROTO_TCP, TCP_KEEPIDLE, 0))
    print("option of another protocol", attempt(new(kind=SOCK_DGRAM).setsockopt, IPPROTO_TCP, TCP_NODELAY, 1))
    print("wrong protocol", attempt(socket, AF_INET, SOCK_STREAM, IPPROTO_UDP))
    print("name", getaddrinfo("localhost", 80, AF_INET, SOCK_STREAM)[0][4])


def addresses():
    a = new(SO_REUSEADDR, at=(HOST, 0))
    address = a.getsockname()
    print("bind twice", attempt(a.bind, (HOST, 0)))
    print("port in use", attempt(new().bind, address))
    print("port in use for all addresses", attempt(new().bind, ("", address[1])))
    print("same port at another address", attempt(new().bind, ("127.0.0.2", address[1])))
    b = new(SO_REUSEADDR)
    print("reused address", attempt(b.bind, address))
    a.listen()
    print("second listener", attempt(b.listen))
    print("reused address of a listener", attempt(new(SO_REUSEADDR).bind, address))
    a.close(), b.close()
    print("port after close", attempt(new().bind, address))
    a = create_server((HOST, 0), reuse_port=True)
    print("reused port", attempt(new(SO_REUSEPORT, at=a.getsockname()).listen))


def connecting():
    listener = create_server((HOST, 0))
    listener.setsockopt(SOL_SOCKET, SO_KEEPALIVE, 1)
    listener.setblocking(False)
    address = listener.getsockname()
    print("idle listener", events(listener), attempt(listener.accept), listener.getsockopt(SOL_SOCKET, SO_ACCEPTCONN))
    a = new()
    a.setblocking(False)
    print("connect", attempt(a.connect, address))
    print("connected", events(a), error(a), a.getpeername() == address)
    print("connect again", attempt(a.connect, address), attempt(a.connect, address))
    print("write before accept", a.send(b"early"), events(listener))
    b, peer = listener.accept()
    print("accepted", peer == a.getsockname(), b.getsockname() == address, b.recv(9), events(listener))
    print("inherited option", b.getsockopt(SOL_SOCKET, SO_KEEPALIVE))
    print("listen when connected", attempt(a.listen))
    a = create_connection(address)
    settle()
    listener.close()
    print("listener closed before accept", attempt(a.recv, 1))
    closed = new(SO_REUSEADDR, at=(HOST, 0))
    a = new()
    a.setblocking(False)
    a.connect_ex(closed.getsockname())
    print("refused", events(a), attempt(a.getpeername), error(a), error(a))
    a = new()
    print("refused, blocking", attempt(a.connect, closed.getsockname()))
    closed.listen()
    print("second attempt with the same socket", attempt(a.connect, closed.getsockname()), events(a))
    b = closed.accept()[0]
    a.close()
    print("end of the second attempt", events(b))
    later(closed.shutdown, SHUT_RDWR)
    print("shutdown ends accept", attempt(closed.accept))


def data():
    a, b = pair()
    print("nothing to read", events(b), attempt(b.recv, 1, MSG_DONTWAIT))
    print("empty write", a.send(b""), events(b))
    a.send(b"one"), a.send(b"two")
    print("unread", unread(b), events(b))
    print("peek", b.recv(4, MSG_PEEK), unread(b))
    print("part", b.recv(4), events(b))
    print("rest", b.recvfrom(9), events(b))
    parts = [bytearray(1), bytearray(3)]
    print("vectors", os.writev(a.fileno(), [b"ab", b"", b"cd"]), os.readv(b.fileno(), parts), parts)
    print("messages", a.sendmsg([b"x", b"y"]), b.recvmsg(9, 64))
    a.send(b"first "), later(a.send, b"second")
    print("wait for all", b.recv(12, MSG_WAITALL))
    with tempfile.TemporaryFile(buffering=0) as file:
        file.write(b"0123456789")
        print("file", os.sendfile(a.fileno(), file.fileno(), 2, 5), b.recv(9))
    long = bytes(range(251)) * 12000
    later(a.send, long)
    print("one blocking write of 3 MB", b.recv(len(long), MSG_WAITALL) == long)
    b.setsockopt(SOL_SOCKET, SO_RCVTIMEO, struct.pack("ll", 0, 50000))
    print("read timeout", attempt(b.recv, 1))
    a, b = pair()
    a.setsockopt(SOL_SOCKET, SO_SNDTIMEO, struct.pack("ll", 0, 300000))
    sent = 0
    while isinstance(count := attempt(a.send, long), int):
        sent += count
    print("write timeout", count, events(a))
    print("room again", len(b.recv(sent, MSG_WAITALL)) == sent, events(a))


def edges():
    a, b = pair()
    poll = select.epoll()
    poll.register(b, select.EPOLLIN | select.EPOLLRDHUP | select.EPOLLET)
    found = lambda limit: [bits for _, bits in poll.poll(limit)]
    a.send(b"x")
    print("edge", found(9), found(0.05))
    a.send(b"y")
    print("edge with data unread", found(9))
    print("no edge after a part", b.recv(1), found(0.05))
    a.close()
    print("edge at the end", found(9))
    print("select", [len(each) for each in select.select([b], [b], [b], 0)])


def ends():
    a, b = pair()
    a.send(b"last"), a.shutdown(SHUT_WR)
    print("half closed", events(a), events(b), b.recv(9), b.recv(9))
    print("write after shutdown", attempt(a.send, b"x"))
    print("answer to a half closed peer", b.send(b"x"), a.recv(1))
    b.shutdown(SHUT_WR)
    print("both closed", events(a), events(b), a.recv(1), attempt(a.shutdown, SHUT_RDWR))
    a, b = pair()
    later(a.shutdown, SHUT_RD)
    print("shutdown ends a read", a.recv(1), events(a), events(b))
    a, b = pair()
    b.close()
    print("peer closed", events(a), a.recv(1))
    print("state", a.getsockopt(IPPROTO_TCP, TCP_INFO, 1))
    print("first write to a closed peer", attempt(a.send, b"x"), events(a))
    print("second write to a closed peer", attempt(a.send, b"x"), a.recv(1))
    a, b = pair()
    a.send(b"x"), settle(), b.close()
    print("closed with data unread", events(a), attempt(a.recv, 1), a.recv(1), events(a))
    a, b = pair()
    b.send(b"x"), reset(b)
    print("data before a reset", attempt(a.recv, 1), attempt(a.recv, 1), attempt(a.getpeername))
    a, b = pair()
    copy = b.dup()
    b.close()
    print("a copy keeps the connection", events(a), copy.close(), events(a))
    a, b = pair()
    if not (child := os.fork()):
        b.send(b"child"), time.sleep(60), os._exit(0)
    b.close()
    print("a child keeps the connection", a.recv(9), events(a))
    os.kill(child, signal.SIGKILL)
    print("child killed", os.waitpid(child, 0)[1], a.recv(1))
    (a, b), (left, right) = pair(), socketpair()
    send_fds(left, [b"x"], [b.fileno()]), b.close()
    print("passed descriptor", os.write(recv_fds(right, 1, 1)[1][0], b"passed"), a.recv(9))


def signals():
    caught = []
    signal.signal(signal.SIGPIPE, lambda *_: caught.append("SIGPIPE"))
    a, b = pair()
    reset(b)
    print("first write after a reset", attempt(a.send, b"x"), settle(), caught)
    print("write without a signal", attempt(a.send, b"x", MSG_NOSIGNAL), settle(), caught)
    print("write with a signal", attempt(a.send, b"x"), settle(), caught)
    a, b = pair()
    signal.signal(signal.SIGALRM, lambda *_: b.send(b"from the handler"))
    signal.setitimer(signal.ITIMER_REAL, 0.5)
    print("interrupted read", a.recv(99))


def datagrams():
    a, b, c = (new(kind=SOCK_DGRAM, at=(HOST, 0)) for _ in range(3))
    print("idle UDP", events(a), attempt(a.recv, 1, MSG_DONTWAIT), attempt(a.listen))
    print("no destination", attempt(a.send, b"x"))
    print("too long", attempt(a.sendto, bytes(66000), b.getsockname()))
    for text in (b"one", b"", b"three", b"four"):
        a.sendto(text, b.getsockname())
    print("datagram", unread(b), events(b), b.recvfrom(9) == (b"one", a.getsockname()))
    print("empty datagram", b.recv(9))
    print("truncated", b.recvmsg(2)[:3], b.recv(9), events(b))
    b.connect(a.getsockname())
    c.sendto(b"other", b.getsockname()), a.sendto(b"peer", b.getsockname())
    print("connected UDP", b.recv(9), b.getpeername() == a.getsockname())
    print("closed port, not connected", events(c))
    a.close()
    print("closed port, connected", b.send(b"x"), attempt(b.recv, 1), attempt(b.recv, 1, MSG_DONTWAIT))
    d = new(kind=SOCK_DGRAM)
    d.connect(c.getsockname())
    print("source address", d.getsockname()[0])


def mapped():
    listener = create_server((HOST, 0))
    a = socket(AF_INET6)
    a.connect(("::ffff:" + HOST, listener.getsockname()[1]))
    print("IPv4 in IPv6", a.getsockname()[0], a.getpeername()[0], listener.accept()[1][0])
    only = socket(AF_INET6)
    only.setsockopt(IPPROTO_IPV6, IPV6_V6ONLY, 1)
    port = listener.getsockname()[1]
    print("port in both families", attempt(socket(AF_INET6).bind, ("::", port)), attempt(only.bind, ("::", port)))


for part in (unconnected, addresses, connecting, data, edges, ends, signals, datagrams, mapped):
    part()
