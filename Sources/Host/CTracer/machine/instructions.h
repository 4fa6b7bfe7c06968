// Finding, patching and emulating nondeterministic instructions.

#pragma once

#include "../files/descriptors.h"

// MARK: Emulation (instructions.c)

/// Emulates the trapped `rdtsc`, `cpuid`, `rdrand` or similar instruction that raised `signal`. Returns false if
/// the signal has another cause.
bool emulate_instruction(thread *, int signal, bool *reads_time);
/// Patches the `rdrand`, `rdseed` and `rdpid` instructions in a memory-mapped file so that they trap. The mapping
/// begins at address `start`, which corresponds to `offset` in the file.
void patch_mapping(thread *, const open_file *, pointer start, uint64_t offset, size_t size);
/// Records a warning that the program created executable memory, which the tracer cannot scan for the
/// nondeterministic instructions `rdrand` and `rdseed`.
void note_generated_code(const thread *);
bool has_random_instructions(const thread *, const open_file *);
/// Patches a newly loaded executable like `patch_mapping`, and sets its breakpoints and probes. `entry` is its
/// entry point.
void patch_executable(thread *, pointer entry);
/// Injects a call that makes `cpuid` trap in the thread and its descendants, so that the tracer can hide the CPU
/// ID.
void trap_cpuid(thread *);

// MARK: Decoding (decoder.c)

/// Returns the length of the x86-64 instruction at `code`, or 0 if it is invalid or longer than `capacity`.
size_t instruction_length(const unsigned char *code, size_t capacity);
