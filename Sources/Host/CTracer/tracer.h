// What all files of the tracer share. The tracer controls programs through ptrace. "The simulator" is the caller of
// this library, and "the host" is the real machine. docs/internals/architecture.md describes the design.
//
// Each C file includes this header first, and then, if IS_SUPPORTED, the headers of the subjects that it uses.

#pragma once

#define _GNU_SOURCE
#include "include/CTracer.h"

#if defined(__linux__) && defined(__x86_64__)
#define IS_SUPPORTED 1
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define NEVER INT64_MAX
#define SECOND 1000000000LL
#define MILLISECOND 1000000LL
#define COUNT(array) (sizeof(array) / sizeof *(array))

/// Exits through `vt_fail` if an invariant of the tracer does not hold. A program must not be able to violate it.
#define ASSERT(condition)                      \
  do {                                         \
    if (condition) break;                      \
    errno = ENOTRECOVERABLE;                   \
    vt_fail("the assertion `" #condition "`"); \
  } while (false)

/// An address in the memory of a program.
typedef uint64_t pointer;

// The records that refer to each other. The headers of their subjects define them.
typedef struct thread thread;
typedef struct process process;
typedef struct inode inode;
typedef struct virtual_socket virtual_socket;
#endif
