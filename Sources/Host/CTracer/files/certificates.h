// Certificates that are newer than the date of a run.

#pragma once

#include "../tracer.h"

/// Reports a file that a program is opening if it has a certificate that is not valid yet.
void note_certificates(vt_machine *, int found, const struct stat *);
