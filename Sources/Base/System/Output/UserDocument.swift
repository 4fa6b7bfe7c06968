import Foundation

/// A file of the user's in which Faultline maintains a part, such as a findings file or a page with table markers.
package struct UserDocument {
  /// Returns the new content for the present one, which is empty if the file is missing. It must keep all other parts.
  package typealias Edit = (Data) throws -> Data

  package let path: String

  package init(_ path: String) { self.path = path }

  /// Throws if `apply` would, so that a command can fail before its work starts.
  package func prepare(createsDirectory: Bool, _ edit: Edit) throws {
    try ConfinedPath(path).rejectSymlinks()
    guard !isStream else { return }
    try OutputFile.prepareDirectory(of: path, creates: createsDirectory)
    _ = try edit(access(path, F_OK) == 0 ? LockedFile(target()).content : Data())
  }

  /// Edits the file atomically, after any other command that is editing it.
  package func apply(_ edit: Edit) throws {
    try ConfinedPath(path).rejectSymlinks()
    guard !isStream else { return try OutputFile(path, .text).write(edit(Data())) }
    let file = try LockedFile(target())
    let new = try edit(file.content)
    if new != file.content { try file.replace(with: new, isDurable: true) }
  }

  private var isStream: Bool { (try? OutputFile(path, .text).occupant()) == .stream }

  private func target() throws -> String {
    guard let target = resolvedPath(path) else { throw OutputError.system(path) }
    return target
  }
}
