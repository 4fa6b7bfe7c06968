#if canImport(Glibc)
import CFaultlineMalloc
#endif

/// Configures what the allocator does with memory that a run has freed.
public enum FreedMemory {
  /// Configures the allocator to keep up to 256 MiB of freed memory for reuse, and to grow the heap in steps of 64
  /// MiB. A sweep builds and frees a cluster for each seed, and would otherwise spend about 10% of its time
  /// obtaining new pages. Call this once, before the first run. It has an effect only with glibc.
  public static func keepForNextRun() {
    #if canImport(Glibc)
    _ = mallopt(M_TRIM_THRESHOLD, 256 << 20)
    _ = mallopt(M_TOP_PAD, 64 << 20)
    // Otherwise large arrays are mapped and unmapped in each run, unless the heap happens to have room for them.
    _ = mallopt(M_MMAP_THRESHOLD, 32 << 20)
    #endif
  }
}
