"""Prints what a program sees of its processes, threads and local descriptors. The output is the same natively and hosted."""
import ctypes, mmap, os, select, signal, socket, struct, sys, tempfile, threading, time

# The thread that starts this program may block signals.
signal.pthread_sigmask(signal.SIG_SETMASK, [])
libc = ctypes.CDLL(None)
sys.stdout.reconfigure(line_buffering=True)


def child(body):
    if not (pid := os.fork()):
        body()
        os._exit(0)
    return pid


def outlives(start):
    """Whether any process that `start` has started is still there after five seconds."""
    reader, writer = os.pipe()
    start()
    os.close(writer)
    return not select.select([reader], [], [], 5)[0]


pid = child(lambda: time.sleep(0.01))
while not os.waitpid(pid, os.WNOHANG)[0]:
    pass
print("polling ends")


def kill_group():
    leader = child(lambda: (os.setsid(), child(lambda: time.sleep(9))))
    os.waitpid(leader, 0)
    os.killpg(leader, signal.SIGKILL)


print("group without its leader", outlives(kill_group))

for number in signal.SIGTERM, signal.SIGKILL:
    ready, tell = os.pipe()
    orphan = lambda: (libc.prctl(1, number), os.write(tell, b"x"), time.sleep(9))
    print("signal at the end of the parent", outlives(lambda: child(lambda: (child(orphan), os.read(ready, 1)))))

with tempfile.TemporaryFile() as file:
    file.truncate(4096)
    one, other = (ctypes.byref(ctypes.c_char.from_buffer(mmap.mmap(file.fileno(), 4096))) for _ in range(2))
    libc.sem_init(one, 1, 0)
    child(lambda: (time.sleep(0.1), libc.sem_post(other)))
    print("semaphore at two addresses", libc.sem_wait(one))

last = threading.Timer(0.1, lambda: (print("after the first thread has ended"), os._exit(3)))
print("exit code", os.waitpid(child(lambda: (last.start(), libc.pthread_exit(0))), 0)[1] >> 8)

a, b = socket.socketpair()
threading.Timer(0.1, a.sendall, [bytes(1_000_000)]).start()
print("long read from a Unix socket", len(b.recv(1_000_000, socket.MSG_WAITALL)))
b.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 100_000))
print("timeout of a Unix socket", libc.read(b.fileno(), ctypes.create_string_buffer(1), 1))

shared = mmap.mmap(-1, 4096)
for offset, start in (0, child), (64, lambda body: threading.Thread(target=body).start()):
    mutex, kind = ctypes.byref(ctypes.c_char.from_buffer(shared, offset)), ctypes.create_string_buffer(16)
    libc.pthread_mutexattr_setrobust(kind, 1)
    libc.pthread_mutexattr_setpshared(kind, 1)
    libc.pthread_mutex_init(mutex, kind)
    ready, tell = os.pipe()
    start(lambda: (libc.pthread_mutex_lock(mutex), os.write(tell, b"x"), time.sleep(0.1)))
    os.read(ready, 1)
    print("robust mutex whose owner ends", libc.pthread_mutex_lock(mutex))


def adopt():
    libc.prctl(36, 1, 0, 0, 0)
    child(lambda: child(lambda: (time.sleep(0.1), os._exit(4))))
    print("a subreaper sees", sorted(os.wait()[1] >> 8 for _ in range(2)))


os.waitpid(child(adopt), 0)

signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.3)
left = (ctypes.c_long * 2)(100, 0)
print("interrupted select", libc.select(0, None, None, None, left), 0 < left[0] * 10**6 + left[1] < 99_900_000)

with tempfile.TemporaryDirectory() as folder:
    receiver, sender = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    receiver.bind(f"{folder}/log")
    reader = child(lambda: (time.sleep(0.1), [receiver.recv(9) for _ in range(1200)]))
    sent = sum(sender.sendto(b"x", f"{folder}/log") for _ in range(600))
    sender.connect(f"{folder}/log")
    print("datagrams to a full socket", sent + sum(sender.send(b"x") for _ in range(600)), os.waitpid(reader, 0)[1])

timer, poll = libc.timerfd_create(1, 0), select.epoll()
poll.register(timer)
libc.timerfd_settime(timer, 0, struct.pack("4l", 0, 0, 0, 10**8), None)
os.close(timer)
print("closed timer", poll.poll(0.3))
