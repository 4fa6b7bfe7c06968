import FaultlineHistories

extension Transactions {
  /// Returns the version that a read observed. For a list read, this is the version of the list's last element.
  @inline(__always)
  func version(read target: Int32) -> Int32 { hasLists && target >= 0 ? nodes[Int(target)].version : target }

  /// Returns the committed transaction that wrote the version, or -1 if there is none.
  @inline(__always)
  func committedWriter(of version: Int32) -> Int32 {
    let writer = version < 0 ? -1 : versions[Int(version)].writer
    return writer >= 0 && transactions[Int(writer)].isCommitted ? writer : -1
  }

  func key(of version: Int32) -> Int32 { values.entries[Int(version)].group }

  /// Calls `body` for each read that belongs to a committed transaction and has a known result.
  @inline(__always)
  func forEachRead(_ body: (_ reader: Int32, MicroOp) -> Void) {
    for reader in transactions.indices where transactions[reader].isCommitted {
      for microOp in microOps(of: reader) where microOps[microOp].kind == .read {
        body(Int32(reader), microOps[microOp])
      }
    }
  }
}
