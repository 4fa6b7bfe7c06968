// Virtual file metadata: timestamps, inode numbers and directory listings.

#pragma once

#include "../tracer.h"

enum { ACCESSED = 1, MODIFIED = 2, CHANGED = 4, BORN = 8 };
/// Sets the file timestamps selected by the bit mask `times` to the current time.
void touch(vt_machine *, inode *, int times);
/// Updates the access time according to the rules of the `relatime` mount option.
void note_access(vt_machine *, inode *);
uint64_t virtual_inode(vt_machine *, dev_t, ino_t);
dev_t virtual_device(const vt_machine *, dev_t);
void free_listing(vt_machine *);
