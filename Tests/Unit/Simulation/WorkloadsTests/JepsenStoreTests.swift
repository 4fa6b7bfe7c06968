import FaultlineHistories
import FaultlineTestTraits
import Foundation
import Testing

/// The values in these files were written by Fressian's own library for Java, version 0.6.6.
@Suite("Jepsen's binary files")
struct JepsenStoreTests {
  private static let blocks = """
    SkVQU0VOAAAAAQAAAAAAAAHlAAAAAAAAAPMAAAAAAATv4xFqZXBzZW4uaGlzdG9yeS5PcAcABc3K983gaW52b2tlAM3K983fd3JpdGXsFQD/P1BA
    QGBsk+BjbCBzMS0AcM7TAHcqBfIAdNX6DgB7AAAAAAB4AAAAAAB/AAAAAAAA+IAAAAAAAAAA+kAEAAAAAAAA/PX34cOpICJhIgrB5Qf3oAFpEXDN
    yvfN3G9rAILsFQD/P1BAQGBsk+BjbCBzMS0AcM7TAHcqBfIAdNX6DgB7AAAAAAB4AAAAAAB/AAAAAAAA+IAAAAAAAAAA+kAEAAAAAAAA/PX34cOp
    ICJhIgrB5Qf3AAAAAAAAAIUAAAAAAATv4xFqZXBzZW4uaGlzdG9yeS5PcAcCdrLQXgDNyvfN3mluZm/K983hbmVtZXNpc83K983fc3RhcnT396AD
    du5rKADNyvfN4Gludm9rZQHNyvfN3nJlYWT396AEdyoF8gDNyvfN3G9rAYcCwObK983ebm9kZdxuMQAAAAAAAAAuAAAAAAAFAAAAAAAAAAUAAAAA
    AAAAAAAAAAEAAAAAAAAAAgAAAAIAAAAAAAAALQAAAAAAAwAAAADA5sr3zeFoaXN0b3J57+MJYmxvY2stcmVmAQMAAAAAAAAAQgAAAAAAAQAAAAQA
    AAABAAAAAAAAABIAAAACAAAAAAAAAQUAAAADAAAAAAAAAYoAAAAEAAAAAAAAAbg=
    """
  private static let whole = """
    wObK983haGlzdG9yeenv4xFqZXBzZW4uaGlzdG9yeS5PcAcABc3K983gaW52b2tlAM3K983fd3JpdGXsFQD/P1BAQGBsk+BjbCBzMS0AcM7TAHcq
    BfIAdNX6DgB7AAAAAAB4AAAAAAB/AAAAAAAA+IAAAAAAAAAA+kAEAAAAAAAA/PX34cOpICJhIgrB5Qf3oAFpEXDNyvfN3G9rAIPsFQD/P1BAQGBs
    k+BjbCBzMS0AcM7TAHcqBfIAdNX6DgB7AAAAAAB4AAAAAAB/AAAAAAAA+IAAAAAAAAAA+kAEAAAAAAAA/PX34cOpICJhIgrB5Qf3oAJ2stBeAM3K
    983eaW5mb8r3zeFuZW1lc2lzzcr3zd9zdGFydPf3oAN27msoAIEBzcr3zd5yZWFk9/egBHcqBfIAhQGMAsDmyvfN3m5vZGXcbjE=
    """

  private static func bytes(_ base64: String) -> [UInt8] {
    Array(Data(base64Encoded: base64, options: .ignoreUnknownCharacters) ?? Data())
  }

  private static func text(of bytes: [UInt8]) throws -> String? {
    try bytes.withUnsafeBufferPointer { try JepsenStore.history(in: $0) }.map {
      String(decoding: $0, as: UTF8.self)
    }
  }

  @Test("Both formats decode to the events in EDN", arguments: [blocks, whole])
  func events(file: String) throws {
    let lines = try #require(try Self.text(of: Self.bytes(file))).split(separator: "\n")
    let value =
      "[0 -1 63 64 -4000 300000 -300000 20000000 -20000000 5000000000 -5000000000 1099511627776 -2199023255552 "
      + #"281474976710656 -9223372036854775808 2.5 1.0 true nil "é \"a\"\n" #{7 } ]"#
    #expect(
      lines.count == 5 && lines[1] == "{:index 1 :time 70000 :type :ok :process 0 :f :write :value \(value) }")
    #expect(lines.last == #"{:index 4 :time 5000000000 :type :ok :process 1 :f :read :value 2 :node "n1" }"#)
  }

  @Test("A truncated file is rejected, and a corrupted byte never traps", .slow, arguments: [blocks, whole])
  func damage(file: String) {
    let bytes = Self.bytes(file)
    for index in 7..<bytes.count {
      #expect(throws: JepsenStore.FormatError.self) { try Self.text(of: Array(bytes[..<index])) }
      for byte in UInt8.min...UInt8.max { _ = try? Self.text(of: bytes[..<index] + [byte] + bytes[(index + 1)...]) }
    }
  }
}
