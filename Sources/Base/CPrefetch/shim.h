// Asks the processor to load the cache line of an address, without waiting for it. Swift has no such function.
static inline __attribute__((always_inline)) void faultline_prefetch(const void *_Nonnull address) { __builtin_prefetch(address); }
