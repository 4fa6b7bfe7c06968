import CFaultlineTracer
import FaultlineSystem
import Foundation

/// Compiles the Python standard library of a cached image that ships without bytecode, as the official Python images
/// do. Otherwise, the first start in every run would compile each module that it imports.
///
/// The image's own interpreter does the work, in a sandbox. No run uses an image before this is complete, so the
/// state of the cache cannot affect a digest.
struct ImageBytecode {
  private static let prefixes = ["/usr/local", "/usr"]
  private static let cacheName = "__pycache__"
  /// The packages that servers do not import. Installers compile `site-packages` themselves.
  private static let excluded =
    "/(test|tests|idlelib|tkinter|turtledemo|lib2to3|ensurepip|pydoc_data|site-packages)/"
  private static let seed: UInt64 = 1
  /// The virtual time in nanoseconds after which an interpreter counts as hung.
  private static let maxVirtualTime: Int64 = 60_000_000_000

  private let image: ContainerImage
  private let interpreter: String
  /// The directory of the standard library in the image, without symlinks.
  private let library: String
  /// The bytecode of `os`. It is written last, so that it marks the library as complete.
  private let marker: String

  /// Returns the standard libraries of an image that have no bytecode.
  static func missing(in image: ContainerImage) -> [ImageBytecode] {
    func exists(_ path: String) -> Bool { image.files.hostPath(of: path).flatMap(FileTree.status) != nil }
    return prefixes.flatMap { prefix in
      let names = image.files.hostPath(of: "\(prefix)/lib").map(FileTree.names) ?? []
      return names.compactMap { name -> ImageBytecode? in
        guard let minor = name.wholeMatch(of: /python3\.(\d+)/)?.1,
          let library = image.files.resolve("\(prefix)/lib/\(name)")
        else { return nil }
        let interpreter = "\(prefix)/bin/\(name)"
        let marker = "\(library)/\(cacheName)/os.cpython-3\(minor).pyc"
        guard exists(interpreter), exists("\(library)/os.py"), !exists(marker) else { return nil }
        return ImageBytecode(image: image, interpreter: interpreter, library: library, marker: marker)
      }
    }
  }

  /// Adds the bytecode to the image's files. Does nothing if the interpreter cannot run.
  func compile() throws {
    var layout = MachineImage(name: "n1", hosts: [], mounts: [])
    layout.container = try ContainerFiles(ContainerFiles.LayoutOptions(image))
    let machine = try VirtualMachine.withoutPeers(layout)
    layout.disk(in: machine.root).wipe()
    let command = ProcessCommand([interpreter, "-ISm", "compileall", "-qqx", Self.excluded, library])
    guard let process = try? machine.start(command, seed: Self.seed, hasInput: false, mergesOutput: true) else {
      return
    }
    var now: Int64? = 0
    while let time = now, process.end == nil {
      now = machine.run(monotonic: time, wall: time).next.flatMap { $0 <= Self.maxVirtualTime ? $0 : nil }
    }
    guard !Interruption.isRequested else { throw ProcessError(description: "interrupted") }
    // The exit code is 1 if any file has a syntax error.
    guard case .exited? = process.end else { return }
    let files = bytecodeFiles(in: library, of: FileTree(machine.root))
    for path in files.filter({ $0 != marker }) + files.filter({ $0 == marker }) {
      try copy(path, from: machine.root)
    }
  }

  /// Lists the compiled files below a directory. The interpreter is untrusted, so no symlink is followed.
  private func bytecodeFiles(in directory: String, of machine: FileTree) -> [String] {
    guard FileTree.status(of: image.files.root + directory)?.isDirectory == true else { return [] }
    let cache = "\(directory)/\(Self.cacheName)"
    let own =
      machine.resolve(cache) == cache ? FileTree.names(in: machine.root + cache).map { "\(cache)/\($0)" } : []
    let inner = FileTree.names(in: image.files.root + directory).filter { $0 != Self.cacheName }
    return own.filter { $0.hasSuffix(".pyc") && FileTree.status(of: machine.root + $0)?.isFile == true }
      + inner.flatMap { bytecodeFiles(in: "\(directory)/\($0)", of: machine) }
  }

  private func copy(_ path: String, from root: String) throws {
    let target = image.files.root + path
    mkdir(target.parentPath, 0o755)
    guard FileTree.status(of: target.parentPath)?.isDirectory == true else { return }
    // The image may have a symlink of that name.
    unlink(target)
    try Data(contentsOf: URL(fileURLWithPath: root + path)).write(
      to: URL(fileURLWithPath: target), options: .atomic)
    chmod(target, 0o644)
    guard geteuid() == 0 else { return }
    for file in [target.parentPath, target] { lchown(file, uid_t(VT_NOBODY), gid_t(VT_NOBODY)) }
  }
}
