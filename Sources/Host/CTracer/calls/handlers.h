// Declares the handler of each emulated system call in table.h, and the macro that defines one.

#pragma once

#include "../processes/threads.h"

#define HARMLESS(name, signature)
#define EMULATED(name, signature) int64_t handle_##name(thread *);
#define ISOLATED(name, signature) int64_t handle_##name(thread *);
#define CONTAINER(name, signature) int64_t handle_##name(thread *);
#define SHARED(name, signature) int64_t handle_##name(thread *);
#define REJECTED(name, error)
#define OPTIONAL(name, error)
#define NEXT(number)
#include "table.h"
#undef HARMLESS
#undef EMULATED
#undef ISOLATED
#undef CONTAINER
#undef SHARED
#undef REJECTED
#undef OPTIONAL
#undef NEXT

/// Defines a system call handler. The body receives `machine`, the calling thread as `self`, and the declared
/// arguments.
#define HANDLER(name, ...)                                                                                 \
  static int64_t typed_##name(vt_machine *machine, thread *self __VA_OPT__(, ) __VA_ARGS__);               \
  int64_t handle_##name(thread *self) {                                                                    \
    return typed_##name(self->machine, self SEVENTH(__VA_ARGS__ __VA_OPT__(, ) A6, A5, A4, A3, A2, A1, )); \
  }                                                                                                        \
  static int64_t typed_##name(vt_machine *machine, thread *self __VA_OPT__(, ) __VA_ARGS__)
#define SEVENTH(first, second, third, fourth, fifth, sixth, seventh, ...) seventh
#define A1 , self->call.arguments[0]
#define A2 A1, self->call.arguments[1]
#define A3 A2, self->call.arguments[2]
#define A4 A3, self->call.arguments[3]
#define A5 A4, self->call.arguments[4]
#define A6 A5, self->call.arguments[5]
