#if canImport(Glibc)
import CFaultlineMalloc
#endif

/// Configures what the allocator does with memory that a run has freed.
public enum FreedMemory {
  /// Keeps up to 256 MiB of freed memory for the next run, and requests memory from the system in steps of 64 MiB.
  /// Without this, new pages took a tenth of a run's time, because a sweep builds and frees a cluster for each seed.
  /// Call it once, before the first run. It has no effect without Glibc.
  public static func keepForNextRun() {
    #if canImport(Glibc)
    _ = mallopt(M_TRIM_THRESHOLD, 256 << 20)
    _ = mallopt(M_TOP_PAD, 64 << 20)
    // Otherwise large arrays are mapped and unmapped in each run, unless the heap happens to have room for them.
    _ = mallopt(M_MMAP_THRESHOLD, 32 << 20)
    #endif
  }
}
