#pragma once
#include <zlib.h>

// zlib's init functions are macros, which Swift cannot import. windowBits 31 selects gzip with the largest window.
// At the default level, compression would take a third of the time of a run.
static inline int faultline_gzip_begin(z_stream *stream) {
  return deflateInit2(stream, Z_BEST_SPEED, Z_DEFLATED, 31, 8, Z_DEFAULT_STRATEGY);
}

// Initializes a stream for gzip decompression (windowBits 31).
static inline int faultline_gunzip_begin(z_stream *stream) { return inflateInit2(stream, 31); }

// Initialize a stream for compression or decompression in the zlib format.
static inline int faultline_deflate_begin(z_stream *stream, int level) { return deflateInit(stream, level); }
static inline int faultline_inflate_begin(z_stream *stream) { return inflateInit(stream); }
