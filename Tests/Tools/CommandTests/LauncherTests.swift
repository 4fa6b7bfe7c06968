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
      for name in ["home/Sources", "home/Tests/Base/StorageTests", "bin"] {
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
          echo "$FAULTLINE_TESTS$FAULTLINE_TEST_AREAS" "$@" >>"\(directory)/builds"
          echo "[3/7] Compiling Storage Journal.swift"
          sleep "${BUILD_SECONDS:-0}"
          for product; do :; done
          mkdir -p .build/release
          printf '#!/bin/sh\\necho "%s $FAULTLINE_COMMAND $*"\\n' "${FAULTLINE_COMMIT:-unknown}" >.build/release/$product
          printf '#!/bin/sh\\n[ "$3" != --list-tests ] || exec echo "A/a()"\\ncat ../results\\nexit $(cat ../code)\\n' >.build/release/faultlinePackageTests.xctest
          chmod +x .build/release/*

          """, as: "\(directory)/bin/swift")
    }

    func write(_ text: String, to name: String) throws {
      try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8)
    }

    @discardableResult
    func shell(_ command: String) throws -> String {
      let result = try Tool.run(
        ["-c", command], in: directory,
        environment: ["PATH": "\(directory)/bin:/usr/local/bin:/usr/bin:/bin", "FAULTLINE_CI": ""],
        program: "/bin/sh")
      #expect(result.status == 0, "\(command): \(result.errors)")
      return result.output.trimmingCharacters(in: .whitespacesAndNewlines)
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

  @Test("`run` builds only the starter, until the complete executable is needed")
  func starter() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      #expect(try copy.shell("home/faultline run x; cat builds").hasSuffix("--product faultline-starter"))
      #expect(try copy.shell("home/faultline --complete run x") == "unknown home/faultline run x")
      #expect(try copy.shell("home/faultline run x; cat builds").hasSuffix("--product faultline"))
      #expect(copy.builds == 2)
    }
  }

  @Test("The starter runs a Raft scenario like the complete executable, and returns other programs to the launcher")
  func starterExecutable() throws {
    try Tool.within { (directory: String) throws -> Void in
      try Tool.install(script: "echo launcher \"$@\"", as: "\(directory)/faultline")
      let starter = Tool.path + "-starter"
      let digests = try [starter, Tool.path].map { program in
        let arguments = ["run", Tool.leaderCrash, "--twice", "--format", "json", "--artifacts", "none"]
        return try #require(
          Tool.object(Tool.run(arguments, in: directory, program: program).output)["digest"] as? String)
      }
      #expect(digests[0] == digests[1])
      let mesh = "\(Tool.root)/scenarios/mesh/crash.yaml"
      #expect(
        try Tool.run(["run", mesh], in: directory, program: starter).output == "launcher --complete run \(mesh)\n")
    }
  }

  @Test("A build reports its progress without a terminal")
  func progress() throws {
    try Tool.within { (directory: String) throws -> Void in
      let command = "BUILD_SECONDS=1 FAULTLINE_PROGRESS_INTERVAL=0.1 home/faultline schema 2>&1"
      #expect(try Copy(in: directory).shell(command).contains("step 3 of 7: Compiling Storage"))
    }
  }

  @Test("`test` builds one area, rejects an unknown one, and fails in CI if a test is skipped")
  func areas() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      #expect(
        try copy.shell("home/faultline test --all storage --build-only; cat builds").hasPrefix("all Storage "))
      #expect(try copy.shell("home/faultline test Store 2>&1; echo $?").hasSuffix("one of: Storage\n64"))
      try copy.write("✔ Test a() passed after 1 seconds.\n➜ Test b() skipped.\n", to: "results")
      try copy.write("0", to: "code")
      #expect(try copy.shell("FAULTLINE_CI=1 home/faultline test; echo $?").hasSuffix("1 skipped\n1"))
    }
  }

  /// The last lines of the test output, the exit code, and what the launcher prints. These are not test arguments,
  /// because Swift Testing prints arguments, and the launcher would count them as results.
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
      #expect(try copy.shell("cd home && ./faultline schema") == "\(first) ./faultline schema")
      try copy.write("two", to: "home/Sources/a.swift")
      #expect(try copy.shell("home/faultline schema") == "\(first).modified home/faultline schema")
      let second = try copy.commit().prefix(10)
      #expect(try copy.shell("home/faultline schema") == "\(second) home/faultline schema")
      // A commit that does not change the sources does not cause a build.
      try copy.write("text", to: "home/README.md")
      _ = try copy.commit()
      #expect(try copy.shell("home/faultline schema") == "\(second) home/faultline schema")
      #expect(copy.builds == 3)
    }
  }
}
