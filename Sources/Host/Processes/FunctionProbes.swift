import CFaultlineTracer
import FaultlineScenarios
import Foundation

/// Provides coverage probes for functions that no earlier run called. Shared by all machines of a run.
package final class FunctionProbes {
  struct Function: Sendable {
    let address: UInt64
    let firstByte: UInt8
    let behavior: UInt64
  }

  /// The functions of an executable that are eligible for probes, sorted by address.
  struct Table: Sendable {
    var functions: [Function] = []
    var names: [String] = []
  }

  /// Matches the names of interpreters, whose function coverage says nothing about the programs they run.
  private static let interpreters = TextPattern(
    known: #"^(bash|dash|busybox|python|pypy|perl|ruby|node|java|beam\.smp|dotnet|php|lua|[gm]awk)[\d.]*$"#)
  /// Matches general-purpose libraries, which many programs load and whose functions would crowd out their own.
  private static let commonLibraries = TextPattern(
    known:
      #"^(ld-.*|lib(c|m|dl|rt|util|pthread|resolv|nss_.*|nsl|anl|stdc\+\+|c\+\+(abi)?|gcc_s|atomic|gomp|ssl|crypto?"#
      + #"|gcrypt|gpg-error|gnutls|nettle|hogweed|gmp|k5crypto|krb5.*|gssapi.*|com_err|keyutils|sasl2|ldap.*|lber.*|z|zstd"#
      + #"|lzma|lz4|bz2|snappy|brotli.*|icu.*|xml2|yaml.*|curl|pcre.*|jemalloc|tcmalloc.*|systemd|cap.*|selinux|audit|pam"#
      + #"|unwind.*|ffi|uv|ev|event.*|aio|uring|numa|boost_.*|protobuf|absl_.*|readline|tinfo|ncursesw?|idn2|unistring"#
      + #"|p11-kit|tasn1|iconv|python.*|[a-z]*san))(-[\d.]+)?\.so"#)
  /// The top-level package names that identify Go's standard library and compiler-generated functions.
  private static let libraries: Set<Substring> = Set(
    """
    archive bufio bytes cmp compress container context crypto database debug embed encoding errors expvar flag fmt go hash html \
    internal io iter log maps math mime net os path reflect regexp runtime slices sort strconv strings sync syscall text time type \
    unicode unique vendor weak
    """.split(separator: " "))

  private let known: Set<UInt64>
  private var installed: [(file: Executable, probes: UnsafeMutableBufferPointer<vt_probe>)] = []
  /// The probed executables, each with its function names.
  package private(set) var files: [ProgramFile] = []

  /// Creates a probe set that skips already covered functions. `known` holds their IDs, as computed by
  /// `ProgramFile.behavior(of:)`.
  package init(known: Set<UInt64>) { self.known = known }

  deinit { for (_, probes) in installed { probes.deallocate() } }

  /// Returns the probes for an executable or a library. They are valid for the lifetime of this object.
  ///
  /// - Parameter link: a symlink to the file.
  func probes(in link: String) -> vt_probes {
    let path = (try? FileManager.default.destinationOfSymbolicLink(atPath: link)) ?? link
    let name = String(path.split(separator: "/").last ?? "")
    guard !Self.interpreters.matches(name), !Self.commonLibraries.matches(name), let file = Executable.at(link)
    else { return vt_probes() }
    let probes = installed.first { $0.file === file }?.probes ?? install(file, named: name)
    let shift = probes.first.flatMap { probe in file.offset(of: probe.address).map { probe.address &- $0 } }
    return vt_probes(all: probes.baseAddress, count: probes.count, code_shift: shift ?? 0, is_covered: true)
  }

  private func install(_ file: Executable, named name: String) -> UnsafeMutableBufferPointer<vt_probe> {
    let table = Self.table(of: file)
    let wanted = table.functions.enumerated().filter { !known.contains($1.behavior) }.map {
      vt_probe(address: $1.address, file: Int32(files.count), function: Int32($0), original: $1.firstByte)
    }
    files.append(ProgramFile(name: name, functions: table.names))
    let probes = UnsafeMutableBufferPointer<vt_probe>.allocate(capacity: wanted.count)
    _ = probes.initialize(fromContentsOf: wanted)
    installed.append((file, probes))
    return probes
  }

  func name(of probe: vt_probe) -> String { files[Int(probe.file)].functions[Int(probe.function)] }

  private static func table(of file: Executable) -> Table {
    if let table = file.probeTable.withLock({ $0 }) { return table }
    var table = Table()
    for (name, address, byte) in file.entries where isApplicationFunction(name, inGo: file.isGo) {
      table.functions.append(Function(address: address, firstByte: byte, behavior: ProgramFile.behavior(of: name)))
      table.names.append(name)
    }
    file.probeTable.withLock { [table] in $0 = table }
    return table
  }

  private static func isApplicationFunction(_ name: String, inGo isGo: Bool) -> Bool {
    if name.hasPrefix("_") {
      let libraryPrefixes = ["_ZNSt", "_ZNKSt", "_ZSt", "_ZN3std", "_ZN4core", "_ZN5alloc"]
      return (name.hasPrefix("_Z") || name.hasPrefix("_R")) && !libraryPrefixes.contains(where: name.hasPrefix)
    }
    guard isGo else { return true }
    let path = name.utf8.prefix { $0 != UInt8(ascii: "[") && $0 != UInt8(ascii: ":") }
    guard let end = path.firstIndex(of: UInt8(ascii: "/")) ?? path.firstIndex(of: UInt8(ascii: ".")) else {
      return false
    }
    return !libraries.contains(name[..<end]) && !name.hasPrefix("type..")
  }
}
