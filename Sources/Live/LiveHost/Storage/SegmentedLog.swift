import FaultlineCompression
import FaultlinePrimitives

/// A log of records stored in segment files named `NAME-POSITION.wal`, where POSITION is the segment's first
/// record. Because only whole segments can be deleted, `NAME.first` stores the position of the first retained
/// record.
final class SegmentedLog {
  private struct Segment {
    let first: Int
    /// The byte offset of each readable record in the segment file, followed by the end offset of the last record.
    var offsets = [0]

    var end: Int { first + offsets.count - 1 }
    var size: Int { offsets[offsets.count - 1] }
  }

  private let directory: Directory
  private let name: String
  private let segmentSize: Int
  private var segments: [Segment] = []
  /// The file of the last segment, or nil if it is not open.
  private var tail: File?
  /// The encoded records that are waiting to be appended to the last segment.
  private var unwritten: [UInt8] = []
  private var durable = 0
  private(set) var first = 0
  /// The position after the last readable record.
  private(set) var end = 0
  /// True if the record at `end` is corrupt. The record stays on disk until the program removes it, because the
  /// program must first persist the fact that it lost data.
  private(set) var isDamaged = false
  /// The size in bytes of the torn write removed during recovery.
  private(set) var tornBytes = 0

  /// Opens the log, removes a torn write at its end, and passes each readable record to `take`.
  init(_ name: String, in directory: Directory, segmentSize: Int, take: ([UInt8]) throws -> Void) throws {
    self.name = name
    self.directory = directory
    self.segmentSize = segmentSize
    segments = try directory.names().compactMap { file in
      guard let position = UInt64(file.dropFirst(name.count + 1).dropLast(4), radix: 16), position < 1 << 62 else {
        return nil
      }
      return file == fileName(Int(position)) ? Segment(first: Int(position)) : nil
    }
    // If this file is corrupt, some discarded records reappear.
    let stored = try directory.read(name + ".first").map { try? Frame.unwrap($0, as: "FLWF", limit: 32) }
    first =
      stored.map { $0.flatMap { Int(String(decoding: $0, as: UTF8.self)) } ?? segments.first?.first ?? 0 } ?? 0
    end = first
    try removeDiscarded()
    for index in segments.indices where !isDamaged { try recover(index, take) }
    if !isDamaged, end == first { try removeSegments(from: 0) }
    durable = end
  }

  private func recover(_ index: Int, _ take: ([UInt8]) throws -> Void) throws {
    let start = segments[index].first
    isDamaged = index == 0 ? start > first : start != end
    guard !isDamaged else { return }
    let bytes = try directory.read(fileName(start)) ?? []
    let (contents, tailState) = SegmentFormat.read(bytes, from: start)
    segments[index].offsets += contents.map(\.upperBound)
    for (position, content) in zip(start..., contents) where position >= first {
      try take(SegmentFormat.content(bytes[content], at: position))
    }
    end = max(first, segments[index].end)
    let isLast = index == segments.count - 1
    isDamaged = tailState == .damaged || tailState == .torn && !isLast
    if !isDamaged { tornBytes = bytes.count - segments[index].size }
    // Sync the recovered records: the program relies on them, but a killed process may have left them only in the
    // page cache.
    if isLast { try File(directory[fileName(start)]).truncate(to: isDamaged ? bytes.count : segments[index].size) }
  }

  func append(_ content: [UInt8]) throws(StorageError) {
    precondition(!isDamaged, "corrupt records must be removed before appending")
    if segments.last.map({ $0.size >= segmentSize }) ?? true {
      try sync()
      segments.append(Segment(first: end))
      tail = try File(directory[fileName(end)])
      try directory.sync()
    }
    let before = unwritten.count
    SegmentFormat.append(content, at: end, durable: durable, to: &unwritten)
    let size = segments[segments.count - 1].size + unwritten.count - before
    segments[segments.count - 1].offsets.append(size)
    end += 1
  }

  func sync() throws(StorageError) {
    guard !unwritten.isEmpty, let last = segments.last?.first else { return }
    if tail == nil { tail = try File(directory[fileName(last)]) }
    try tail?.append(unwritten[...])
    try tail?.sync()
    unwritten = []
    durable = end
  }

  func truncate(keeping position: Int) throws(StorageError) {
    guard position < end || position == end && isDamaged else { return }
    try sync()
    try removeSegments(from: position <= first ? 0 : position)
    if var last = segments.popLast() {
      last.offsets.removeLast(last.end - position)
      segments.append(last)
      try File(directory[fileName(last.first)]).truncate(to: last.size)
    }
    if position < first { try store(first: position) }
    end = position
    durable = position
    isDamaged = false
  }

  func discard(before position: Int) throws(StorageError) {
    guard position > first else { return }
    try sync()
    // Records after a corrupt one must not become readable again.
    if isDamaged, position > end { try truncate(keeping: end) }
    try store(first: position)
    try removeDiscarded()
    guard position > end else { return }
    try removeSegments(from: 0)
    end = position
    durable = position
  }

  private func store(first position: Int) throws(StorageError) {
    try directory.replace(name + ".first", with: Frame.wrap(Array("\(position)".utf8), as: "FLWF", level: 0))
    first = position
  }

  private func removeDiscarded() throws(StorageError) {
    while segments.count > 1, segments[1].first <= first {
      let file = fileName(segments.removeFirst().first)
      try directory.freeInBackground(file) { () throws(StorageError) in try directory.discard(file) }
    }
  }

  /// Deletes the segments that start at or after `position`, newest first, so that a crash leaves no gap.
  private func removeSegments(from position: Int) throws(StorageError) {
    tail = nil
    while let last = segments.last, last.first >= position {
      try directory.remove(fileName(segments.removeLast().first))
    }
  }

  private func fileName(_ position: Int) -> String { "\(name)-\(Digest.hexadecimal(UInt64(position))).wal" }
}
