"""Prints what a program sees of files, timers, locks and itself. The output is the same natively and hosted."""
import ctypes, errno, fcntl, mmap, os, pty, resource, select, signal, socket, struct, subprocess, sys, tempfile, threading, time

# The thread that starts this program may block signals.
signal.pthread_sigmask(signal.SIG_SETMASK, [])
libc = ctypes.CDLL(None, use_errno=True)
sys.stdout.reconfigure(line_buffering=True)


def attempt(call, *arguments):
    try:
        return call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def call(number, *arguments):
    result = libc.syscall(number, *(ctypes.c_long(each) if isinstance(each, int) else each for each in arguments))
    return errno.errorcode[ctypes.get_errno()] if result < 0 else result


def child(body):
    if not (pid := os.fork()):
        body()
        os._exit(0)
    return pid


def later(body):
    threading.Timer(0.1, body).start()


def waits(body):
    """The result, and whether it took a while."""
    start = time.monotonic()
    return body(), time.monotonic() - start > 0.02


def times():
    def changes(name, path, body):
        before = os.stat(path)
        time.sleep(0.03)
        body()
        after = os.stat(path)
        print(name, "changes", [each for each in ("st_mtime", "st_ctime") if getattr(before, each) != getattr(after, each)])

    file = os.open("a", os.O_RDWR | os.O_CREAT)
    changes("write", "a", lambda: os.write(file, b"x"))
    changes("read", "a", lambda: os.pread(file, 1, 0))
    changes("fchmod", "a", lambda: os.fchmod(file, 0o600))
    changes("link", "a", lambda: os.link("a", "b"))
    changes("truncation on opening", "a", lambda: open("a", "w").close())
    changes("a new file", ".", lambda: open("c", "w").close())
    changes("rename", ".", lambda: os.rename("b", "d"))
    changes("a failed unlink", ".", lambda: attempt(os.unlink, "b"))
    os.utime("a", ns=(5, 7_000_000_001))
    print("given times", os.stat("a").st_atime_ns, os.stat("a").st_mtime_ns)
    print("inodes of a listing", all(entry.inode() == entry.stat().st_ino for entry in os.scandir()))


def timers():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    timer = ctypes.c_int()
    print("timer_create", call(222, time.CLOCK_MONOTONIC, 0, ctypes.byref(timer)), call(222, 99, 0, ctypes.byref(ctypes.c_int())))
    call(223, timer.value, 0, struct.pack("4l", 0, 0, 0, 200_000_000), 0)
    print("timer", waits(lambda: signal.sigwaitinfo([signal.SIGALRM]).si_code), call(226, timer.value), call(226, timer.value))
    before = time.process_time()
    time.sleep(0.5)
    print("processor time", 0 < before < 5, time.process_time() - before < 0.1, resource.getrusage(0).ru_utime < 5)
    print("invalid times", call(35, struct.pack("2l", 0, 10**9), 0), call(35, 8, 0), call(228, 99, ctypes.create_string_buffer(16)))


def locks():
    whole = lambda kind: struct.pack("hhlli4x", kind, 0, 0, 0, 0)
    kinds = {
        "flock": lambda file: fcntl.flock(file, fcntl.LOCK_EX),
        "lock of a process": lambda file: fcntl.lockf(file, fcntl.LOCK_EX),
        "lock of an open file": lambda file: fcntl.fcntl(file, fcntl.F_OFD_SETLKW, whole(fcntl.F_WRLCK)) and None,
    }
    for name, lock in kinds.items():
        ready, tell = os.pipe()
        holder = child(lambda: (lock(os.open(name, os.O_RDWR | os.O_CREAT)), os.write(tell, b"x"), time.sleep(0.3)))
        os.read(ready, 1)
        print(name, waits(lambda: lock(os.open(name, os.O_RDWR))), os.waitpid(holder, 0)[1])
    semaphore = call(64, 0, 1, 0o600)
    change = lambda amount: struct.pack("Hhh", 0, amount, 0)
    print("semaphore's timeout", waits(lambda: call(220, semaphore, change(-1), 1, struct.pack("2l", 0, 10**8))))
    later(lambda: call(65, semaphore, change(1), 1))
    print("semaphore", call(65, semaphore, change(-1), 1), call(66, semaphore, 0, 0))
    os.mkfifo("pipe")
    print("named pipe without a reader", attempt(os.open, "pipe", os.O_WRONLY | os.O_NONBLOCK))
    later(lambda: open("pipe", "w").write("through the pipe"))
    print("named pipe", open("pipe").read())
    listener = socket.socket(socket.AF_UNIX)
    listener.bind("socket")
    listener.listen(0)
    threading.Timer(0.1, lambda: [listener.accept() for _ in range(3)]).start()
    print("full backlog", [socket.socket(socket.AF_UNIX).connect_ex("socket") for _ in range(3)])
    ending = os.pidfd_open(pid := child(lambda: time.sleep(0.1)))
    print("pidfd", select.select([ending], [], [])[0] == [ending], os.waitpid(pid, 0)[1])


def itself():
    pid = child(lambda: os.execv("/bin/sleep", ["sleep", "9"]))
    fields = lambda: open(f"/proc/{pid}/stat").read().split()
    while fields()[1:3] != ["(sleep)", "S"]:
        time.sleep(0.01)
    print("another process", fields()[0] == str(pid), fields()[3] == str(os.getpid()), open(f"/proc/{pid}/cmdline").read().split("\0"))
    os.kill(pid, signal.SIGTERM)
    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
    print("zombie", fields()[2], os.waitpid(pid, 0)[1], os.path.exists(f"/proc/{pid}"))
    listener = socket.create_server(("127.0.0.1", 0))
    rows = [line.split() for line in open("/proc/net/tcp")]
    row = next(row for row in rows if row[9] == str(os.fstat(listener.fileno()).st_ino))
    print("listener", row[1] == f"0100007F:{listener.getsockname()[1]:04X}", row[3])
    print("link of a socket", os.readlink(f"/proc/self/fd/{listener.fileno()}") == f"socket:[{row[9]}]")
    print("interface", socket.if_nameindex()[0])
    resource.setrlimit(resource.RLIMIT_NOFILE, (200, 300))
    print("limit", resource.getrlimit(resource.RLIMIT_NOFILE), attempt(os.dup2, 0, 200))


def transfers():
    print("randomness", len(os.read(os.open("/dev/urandom", os.O_RDONLY), 1 << 20)), call(318, 0, 0, 64))
    reader, writer = os.pipe()
    print("wrong ends", attempt(os.write, reader, b"x"), attempt(os.read, writer, 1), attempt(os.fsync, reader))
    listener = socket.create_server(("127.0.0.1", 0))
    sender, receiver = socket.create_connection(listener.getsockname()), listener.accept()[0]
    later(lambda: sender.send(b"spliced"))
    file = os.open("copy", os.O_RDWR | os.O_CREAT)
    print("splice", os.splice(receiver.fileno(), writer, 99), os.splice(reader, file, 99), os.pread(file, 99, 0))

    context, data, event = ctypes.c_ulong(), ctypes.create_string_buffer(b"ASY"), ctypes.create_string_buffer(32)
    request = ctypes.create_string_buffer(struct.pack("QIIHhIQQqQII", 7, 0, 0, 1, 0, file, ctypes.addressof(data), 3, 1, 0, 0, 0))
    print("AIO", call(206, 8, ctypes.byref(context)), call(209, context, 1, struct.pack("Q", ctypes.addressof(request))))
    print("its event", call(208, context, 1, 1, event, 0), struct.unpack("Q8xq8x", event), os.pread(file, 99, 0))

    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("127.0.0.1", 0))
    udp.setsockopt(socket.IPPROTO_IP, socket.IP_RECVTOS, 1)
    udp.setsockopt(socket.IPPROTO_IP, 8, 1)  # IP_PKTINFO
    for room in 99, 20:
        udp.sendmsg([b"x"], [(socket.IPPROTO_IP, socket.IP_TOS, b"\x10")], 0, udp.getsockname())
        print("control messages", udp.recvmsg(9, room)[:3])

    outer, inner = pty.openpty()
    later(lambda: os.write(outer, b"typed\n"))
    print("terminal", os.isatty(inner), os.read(inner, 99), os.read(outer, 99))


def long_transfers():
    print("zeros", len(os.read(os.open("/dev/zero", os.O_RDONLY), 200 << 20)))
    file = os.open("long", os.O_RDWR | os.O_CREAT)
    os.ftruncate(file, 3_000_000)
    sender, receiver = socket.socketpair()
    later(lambda: receiver.recv(3_000_000, socket.MSG_WAITALL))
    print("sendfile", os.sendfile(sender.fileno(), file, 0, 4_000_000))
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 100_000))
    print("timeout of splice", attempt(os.splice, sender.fileno(), os.pipe()[1], 9))
    os.mkfifo("short")
    later(lambda: open("short", "w").close())
    reader = os.open("short", os.O_RDONLY)
    print("end of a named pipe", select.select([reader], [], [], 5)[0] == [reader])


def signals():
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    later(lambda: os.kill(os.getpid(), signal.SIGTERM))
    start = time.monotonic()
    print("the first thread takes a signal", stop.wait(9), time.monotonic() - start < 8)
    pid, terminal = pty.fork()
    if not pid:
        signal.signal(signal.SIGHUP, signal.SIG_DFL)
        os.write(1, b"x")
        time.sleep(9)
        os._exit(0)
    os.read(terminal, 1)
    os.close(terminal)
    start = time.monotonic()
    print("hangup", os.waitpid(pid, 0)[1], time.monotonic() - start < 8)


def clock():
    readings = [int(each) for _ in range(10) for each in (time.time_ns(), subprocess.check_output(["date", "+%s%N"]))]
    print("the clock never goes back", readings == sorted(readings), len(set(readings[1::2])))
    print("name of a thread", open("/proc/self/comm", "w").write("other"), open("/proc/self/comm").read().strip())


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    for part in times, timers, locks, itself, transfers, long_transfers, signals, clock:
        part()
