// Prefetches the cache line that contains `address`. Swift has no prefetch intrinsic.
static inline __attribute__((always_inline)) void faultline_prefetch(const void *_Nonnull address) {
  __builtin_prefetch(address);
}
