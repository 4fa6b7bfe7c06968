// An instruction length decoder for 64-bit mode (Intel Software Developer's Manual, volume 2, appendix A).

#include "../tracer.h"
#if IS_SUPPORTED
#include "instructions.h"

// The operand encoding that follows each opcode:
//
//   .        nothing
//   m        a ModR/M byte
//   b w e d  1, 2, 3 or 4 bytes
//   z        2 or 4 bytes, depending on the operand size
//   v        2, 4 or 8 bytes, depending on the operand size
//   o        an address
//   B Z      m, followed by b or z
//   g G      m, followed by b or z only for TEST
//   p        the opcode, because this byte is a prefix
//   x        invalid opcode
static const char one_byte[] =
  "mmmmbzxxmmmmbzx."
  "mmmmbzxxmmmmbzxx"
  "mmmmbzpxmmmmbzpx"
  "mmmmbzpxmmmmbzpx"
  "pppppppppppppppp"
  "................"
  "xx.mppppzZbB...."
  "bbbbbbbbbbbbbbbb"
  "BZxBmmmmmmmmmmmm"
  "..........x....."
  "oooo....bz......"
  "bbbbbbbbvvvvvvvv"
  "BBw...BZe.w..bx."
  "mmmmxxx.mmmmmmmm"
  "bbbbbbbbddxb...."
  "p.pp..gG......mm";
/// The operand encodings of two-byte opcodes, indexed by the byte after 0F.
static const char two_bytes[] =
  "mmmmx.....x.xm.B"
  "mmmmmmmmmmmmmmmm"
  "mmmmxxxxmmmmmmmm"
  "........xxxxxxxx"
  "mmmmmmmmmmmmmmmm"
  "mmmmmmmmmmmmmmmm"
  "mmmmmmmmmmmmmmmm"
  "BBBBmmm.mmmmmmmm"
  "dddddddddddddddd"
  "mmmmmmmmmmmmmmmm"
  "...mBmmm...mBmmm"
  "mmmmmmmmmmBmmmmm"
  "mmBmBBBm........"
  "mmmmmmmmmmmmmmmm"
  "mmmmmmmmmmmmmmmm"
  "mmmmmmmmmmmmmmmm";

/// The length of a ModR/M byte with its SIB byte and its displacement.
static size_t operand_length(const unsigned char *code) {
  int mode = code[0] >> 6, base = code[0] & 7;
  if (mode == 3) return 1;
  bool has_index = base == 4;
  if (has_index) base = code[1] & 7;
  return 1 + has_index + (mode == 1 ? 1 : mode == 2 || base == 5 ? 4 : 0);
}

size_t instruction_length(const unsigned char *bytes, size_t capacity) {
  unsigned char code[32] = {0};
  memcpy(code, bytes, MIN(capacity, 15));
  size_t at = 0;
  bool is_short = false, is_wide = false, has_short_address = false;
  for (; one_byte[code[at]] == 'p'; at++) {
    is_short |= code[at] == 0x66;
    has_short_address |= code[at] == 0x67;
    is_wide = (code[at] & 0xF8) == 0x48;
  }
  // Escape bytes and the VEX and EVEX prefixes select the opcode map.
  int map = 0;
  switch (code[at]) {
  case 0x0F:
    map = code[at + 1] == 0x38 ? 2 : code[at + 1] == 0x3A ? 3 : 1;
    at += map == 1 ? 1 : 2;
    break;
  case 0xC5: map = 1, at += 2; break;
  case 0xC4: map = code[at + 1] & 31, at += 3; break;
  case 0x62: map = code[at + 1] & 7, at += 4; break;
  }
  char form = map == 0 ? one_byte[code[at]] : map == 1 ? two_bytes[code[at]] : map == 3 ? 'B' : 'm';
  at++;
  size_t operand = is_short && !is_wide ? 2 : 4;
  bool is_test = (code[at] >> 3 & 7) < 2;
  if (strchr("mBZgG", form)) at += operand_length(code + at);
  switch (form) {
  case 'b':
  case 'B': at += 1; break;
  case 'w': at += 2; break;
  case 'e': at += 3; break;
  case 'd': at += 4; break;
  case 'z':
  case 'Z': at += operand; break;
  case 'v': at += is_wide ? 8 : operand; break;
  case 'o': at += has_short_address ? 4 : 8; break;
  case 'g': at += is_test; break;
  case 'G': at += is_test ? operand : 0; break;
  case 'x':
  case 'p': return 0;
  }
  return at <= MIN(capacity, 15) ? at : 0;
}
#endif
