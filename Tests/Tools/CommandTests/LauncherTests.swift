import Foundation
import Testing

@Suite("Launcher")
struct LauncherTests {
  /// A copy of the launcher in its own repository, with a fake toolchain that counts builds. The program it builds
  /// prints the commit it was built from and the command it was called by.
  private struct Copy {
    let directory: String

    init(in directory: String) throws {
      self.directory = directory
      for name in ["home/Sources", "bin"] {
        try FileManager.default.createDirectory(atPath: "\(directory)/\(name)", withIntermediateDirectories: true)
      }
      try Tool.install("\(Tool.root)/faultline", as: "\(directory)/home/faultline")
      try write("one", to: "home/Sources/a.swift")
      try write("package", to: "home/Package.swift")
      try write(".build/\n", to: "home/.gitignore")
      try Tool.install(
        script: """
          #!/bin/sh
          [ "$1" = build ] || { echo "Swift version 6.2"; exit; }
          echo build >>"\(directory)/builds"
          mkdir -p .build/release
          printf '#!/bin/sh\\necho "%s $FAULTLINE_COMMAND $*"\\n' "${FAULTLINE_COMMIT:-unknown}" >.build/release/faultline
          printf '#!/bin/sh\\ncat ../results\\nexit $(cat ../code)\\n' >.build/release/faultlinePackageTests.xctest
          chmod +x .build/release/*

          """, as: "\(directory)/bin/swift")
    }

    func write(_ text: String, to name: String) throws {
      try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8)
    }

    @discardableResult
    func shell(_ command: String) throws -> String {
      let answer = try Tool.run(
        ["-c", command], in: directory, environment: ["PATH": "\(directory)/bin:/usr/local/bin:/usr/bin:/bin"],
        program: "/bin/sh")
      #expect(answer.status == 0, "\(command): \(answer.errors)")
      return answer.output.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    func commit() throws -> String {
      try shell(
        """
        cd home && git init -q . && git add -A \
        && git -c user.name=a -c user.email=a@b -c commit.gpgsign=false commit -q -m x && git log -1 --format=%H
        """)
    }

    var builds: Int {
      String(decoding: FileManager.default.contents(atPath: "\(directory)/builds") ?? Data(), as: UTF8.self)
        .split(separator: "\n").count
    }
  }

  @Test("The launcher rebuilds if source contents change, not if only modification times change")
  func rebuilds() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      #expect(try copy.shell("home/faultline run x") == "unknown home/faultline run x")
      #expect(copy.builds == 1)
      try copy.shell("touch -d 2040-01-01 home/Sources/a.swift home/Package.swift && home/faultline run x")
      #expect(copy.builds == 1)
      try copy.write("two", to: "home/Sources/a.swift")
      try copy.shell("touch -d 2001-01-01 home/Sources/a.swift && home/faultline run x")
      #expect(copy.builds == 2)
    }
  }

  /// The end of the output of the tests, their exit code, and what the launcher prints. They are no arguments of the test,
  /// because arguments are printed, and these would count as results.
  private static let endings = [
    ("✔ Test run with 2 tests in 1 suite passed after 1 seconds.", 0, "1 passed, 0 failed, 1 skipped"),
    (
      "✘ Test c() recorded an issue at C.swift:3: 1 == 2\n↳ why\n✘ Test c() failed after 1 seconds with 1 issue.\n"
        + "✘ Test run with 3 tests in 1 suite failed after 1 seconds with 1 issue.", 1,
      "✘ Test c() recorded an issue at C.swift:3: 1 == 2\n↳ why\n1 passed, 1 failed, 1 skipped"
    ),
    ("Fatal error: boom", 1, "Fatal error: boom\n1 passed, 1 failed, 1 skipped"),
  ]

  @Test("`test` prints the failures and one closing line, and keeps the exit code", arguments: 0..<3)
  func summary(number: Int) throws {
    let (end, code, expected) = Self.endings[number]
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      let begin = "◇ Test a() started.\n✔ Test a() passed after 1 seconds.\n➜ Test b() skipped.\n"
      try copy.write(begin + end + "\n", to: "results")
      try copy.write("\(code)", to: "code")
      #expect(try copy.shell("home/faultline test; echo $?") == "\(expected)\n\(code)")
    }
  }

  @Test("The program knows its commit and whether the sources were modified since")
  func commit() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      let first = try copy.commit().prefix(10)
      #expect(try copy.shell("cd home && ./faultline list") == "\(first) ./faultline list")
      try copy.write("two", to: "home/Sources/a.swift")
      #expect(try copy.shell("home/faultline list") == "\(first).modified home/faultline list")
      let second = try copy.commit().prefix(10)
      #expect(try copy.shell("home/faultline list") == "\(second) home/faultline list")
      // A commit that does not change the sources does not cause a build.
      try copy.write("text", to: "home/README.md")
      _ = try copy.commit()
      #expect(try copy.shell("home/faultline list") == "\(second) home/faultline list")
      #expect(copy.builds == 3)
    }
  }
}
