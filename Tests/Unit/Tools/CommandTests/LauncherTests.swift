import Foundation
import Testing

@Suite("Launcher")
struct LauncherTests {
  /// A copy of the launcher in its own repository, with a fake toolchain that counts builds. The program it builds
  /// prints its configuration, the commit it was built from, and the command it was called by.
  private struct Copy {
    let directory: String

    init(in directory: String) throws {
      self.directory = directory
      for name in [
        "home/Sources", "home/scripts", "home/Tests/Unit/Base/StorageTests", "home/Tests/Unit/Base/RaftTests",
        "bin",
      ] {
        try FileManager.default.createDirectory(atPath: "\(directory)/\(name)", withIntermediateDirectories: true)
      }
      for name in ["faultline", "scripts/test"] {
        try Tool.install("\(Tool.root)/\(name)", as: "\(directory)/home/\(name)")
      }
      try write("one", to: "home/Sources/a.swift")
      try write("package", to: "home/Package.swift")
      try write(".build/\n", to: "home/.gitignore")
      try Tool.install(
        script: """
          #!/bin/sh
          [ -z "$LIST_FAILS" ] || exit 139
          [ "$3" != --list-tests ] || exec printf 'StorageTests.A/a()\\nRaftTests.B/b()\\n'
          echo "$FAULTLINE_TESTS" "${0##*/}" "$@" >>../runs
          cat ../results
          exit "$(cat ../code)"
          """, as: "\(directory)/bin/tests")
      try Tool.install(
        script: """
          #!/bin/sh
          [ "$1" = build ] || { echo "Swift version 6.2"; exit; }
          products=.build/native/$3
          case "$*" in
            *--version) [ -z "$LACKS_NATIVE" ]; exit ;;
            *swiftbuild*) products=$PWD/.build/out/Products/Debug-linux ;;
          esac
          case "$*" in *--show-bin-path) echo "$products"; exit ;; esac
          echo "whole=$FAULTLINE_WHOLE_MODULE" "$@" >>../builds
          echo "[3/7] Compiling Storage Journal.swift"
          sleep "${BUILD_SECONDS:-0}"
          [ -z "$BUILD_FAILS" ] || { echo "error: no such module"; exit 1; }
          [ -z "$EDIT" ] || echo "$EDIT" >Sources/a.swift
          mkdir -p $products
          printf '#!/bin/sh\\necho "%s $FAULTLINE_COMMAND $*"\\n' "$3 ${FAULTLINE_COMMIT:-unknown}" >$products/faultline
          chmod +x $products/faultline
          case "$*" in
            *swiftbuild*) runners='StorageTests-test-runner RaftTests-test-runner' ;;
            *) runners=faultlinePackageTests.xctest && ln -sfn native/$3 .build/$3 ;;
          esac
          for runner in $runners; do ln -sf "\(directory)/bin/tests" $products/$runner; done
          """, as: "\(directory)/bin/swift")
    }

    func write(_ text: String, to name: String) throws {
      try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8)
    }

    @discardableResult
    func shell(_ command: String) throws -> String {
      let result = try Tool.run(
        ["-c", command], in: directory,
        environment: [
          "PATH": "\(directory)/bin:/usr/local/bin:/usr/bin:/bin", "FAULTLINE_CI": "",
          "FAULTLINE_PROGRESS_INTERVAL": "0.1", "FAULTLINE_BUILD_SYSTEM": "",
        ],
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
      #expect(try copy.shell("home/faultline run x") == "debug unknown home/faultline run x")
      #expect(copy.builds == 1)
      try copy.shell("touch -d 2040-01-01 home/Sources/a.swift home/Package.swift && home/faultline run x")
      #expect(copy.builds == 1)
      try copy.write("two", to: "home/Sources/a.swift")
      try copy.shell("touch -d 2001-01-01 home/Sources/a.swift && home/faultline run x")
      #expect(copy.builds == 2)
    }
  }

  @Test("Commands to copy do not have the path of a launcher that is on the PATH")
  func onPath() throws {
    try Tool.within { (directory: String) throws -> Void in
      #expect(
        try Copy(in: directory).shell("PATH=$PWD/home:$PATH; faultline run x") == "debug unknown faultline run x")
    }
  }

  @Test("The launcher rebuilds an executable that a plain `swift build` has replaced")
  func replaced() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      try copy.shell(
        "home/faultline run x && touch -d 2040-01-01 home/.build/debug/faultline && home/faultline run x")
      #expect(copy.builds == 2)
    }
  }

  @Test("The launcher rebuilds after an edit during a build, even if the edit is undone")
  func editedDuringBuild() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      try copy.shell("EDIT=two home/faultline run x")
      try copy.write("one", to: "home/Sources/a.swift")
      try copy.shell("home/faultline run x")
      #expect(copy.builds == 2)
    }
  }

  @Test("`test` fails if a test executable crashes before it lists its tests")
  func crashedListing() throws {
    try Tool.within { (directory: String) throws -> Void in
      let output = try Copy(in: directory).shell("LIST_FAILS=1 home/faultline test 2>&1; echo $?")
      #expect(output.hasSuffix("could not list its tests\n70"))
    }
  }

  @Test("The release build is made only on request, and used only while it is current")
  func release() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      #expect(
        try copy.shell("home/faultline run -- x --release") == "debug unknown home/faultline run -- x --release")
      #expect(try copy.shell("home/faultline run 'a  b' --release") == "release unknown home/faultline run a  b")
      #expect(try copy.shell("home/faultline run x") == "release unknown home/faultline run x")
      #expect(copy.builds == 2)
      try copy.write("two", to: "home/Sources/a.swift")
      #expect(try copy.shell("home/faultline run x") == "debug unknown home/faultline run x")
    }
  }

  @Test(
    "The launcher prefers the native build system, and asks only that one for whole modules",
    arguments: [
      ("home/faultline run x", "native"),
      ("LACKS_NATIVE=1 home/faultline run x", "swiftbuild"),
      ("FAULTLINE_WHOLE_MODULE=1 FAULTLINE_BUILD_SYSTEM=swiftbuild home/faultline run x", "swiftbuild"),
      ("home/faultline build --build-system swiftbuild", "swiftbuild"),
    ])
  func buildSystem(command: String, expected: String) throws {
    try Tool.within { (directory: String) throws -> Void in
      let build = try Copy(in: directory).shell("\(command) >/dev/null && cat builds")
      #expect(build.contains("--build-system \(expected)"))
      #expect(build.hasPrefix("whole=1") == (expected == "native"))
    }
  }

  @Test("Only the native build system gets `-wmo` for the packages of `live`", arguments: ["native", "swiftbuild"])
  func liveFlags(system: String) throws {
    try Tool.within { (directory: String) throws -> Void in
      let command = "BUILD_FAILS=1 FAULTLINE_BUILD_SYSTEM=\(system) home/faultline live; cat builds"
      let build = try Copy(in: directory).shell(command)
      #expect(build.contains("--traits Live") && build.contains("-wmo") == (system == "native"))
    }
  }

  @Test("The launcher builds again if another build system is chosen, and rejects an unknown one")
  func changedBuildSystem() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      for (system, builds) in [("", 1), ("native", 1), ("swiftbuild", 2), ("", 2), ("native", 3)] {
        let output = try copy.shell("FAULTLINE_BUILD_SYSTEM=\(system) home/faultline run x")
        #expect(output == "debug unknown home/faultline run x" && copy.builds == builds)
      }
      let output = try copy.shell("FAULTLINE_BUILD_SYSTEM=make home/faultline run x 2>&1; echo $?")
      #expect(output.hasSuffix("expected native or swiftbuild\n64"))
    }
  }

  @Test("With Swift Build, `test` uses the test runner of the area")
  func runnerOfArea() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      try copy.write("✔ Test a() passed after 1 seconds.\n", to: "results")
      try copy.write("0", to: "code")
      let runs = try copy.shell("LACKS_NATIVE=1 home/faultline test storage >/dev/null && cat runs")
      #expect(runs.hasPrefix("short StorageTests-test-runner ") && !runs.contains("Raft"))
    }
  }

  @Test("After a failed build, the launcher shows the error, and does not run the old executable")
  func failedBuild() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      try copy.shell("home/faultline run x")
      try copy.write("two", to: "home/Sources/a.swift")
      let output = try copy.shell("BUILD_FAILS=1 home/faultline run x 2>&1; echo $?")
      #expect(output.contains("error: no such module") && output.hasSuffix("\n70"))
    }
  }

  @Test("A build reports its progress without a terminal")
  func progress() throws {
    try Tool.within { (directory: String) throws -> Void in
      let command = "BUILD_SECONDS=1 home/faultline schema 2>&1"
      #expect(try Copy(in: directory).shell(command).contains("step 3 of 7: Compiling Storage"))
    }
  }

  @Test("An interrupted build leaves no log behind")
  func interrupted() throws {
    try Tool.within { (directory: String) throws -> Void in
      let command = """
        mkdir logs
        TMPDIR=$PWD/logs BUILD_SECONDS=600 setsid sh -c 'echo $$ >group && exec home/faultline schema' 2>&1 |
          { grep -q 'step 3' && kill -TERM -"$(cat group)"; cat >/dev/null; }
        ls logs
        """
      #expect(try Copy(in: directory).shell(command) == "")
    }
  }

  @Test("`test --all` fails if a slow test is left out")
  func slowTestSkipped() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      let results = "✔ Test a() passed after 1 seconds.\n➜ Test b() skipped: \"needs --all\"\n"
      try copy.write(results, to: "results")
      try copy.write("0", to: "code")
      #expect(try copy.shell("home/faultline test storage; echo $?").hasSuffix("\n0"))
      #expect(try copy.shell("home/faultline test --all storage; echo $?").hasSuffix("\n1"))
    }
  }

  @Test("`test` runs one area, rejects an unknown one, and fails in CI if a test is skipped")
  func areas() throws {
    try Tool.within { (directory: String) throws -> Void in
      let copy = try Copy(in: directory)
      #expect(
        try copy.shell("home/faultline test Store 2>&1; echo $?").hasSuffix("one of: EndToEnd Raft Storage\n64"))
      #expect(
        try copy.shell("home/faultline test --filter . --filter Absent 2>&1; echo $?").hasSuffix("'Absent'\n64"))
      try copy.write("✔ Test a() passed after 1 seconds.\n➜ Test b() skipped.\n", to: "results")
      try copy.write("0", to: "code")
      let run = try copy.shell("home/faultline test --all storage >/dev/null; cat runs")
      #expect(run.hasPrefix("all ") && run.contains("StorageTests") && !run.contains("RaftTests"))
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
      #expect(try copy.shell("cd home && ./faultline schema") == "debug \(first) ./faultline schema")
      try copy.write("two", to: "home/Sources/a.swift")
      #expect(try copy.shell("home/faultline schema") == "debug \(first).modified home/faultline schema")
      let second = try copy.commit().prefix(10)
      #expect(try copy.shell("home/faultline schema") == "debug \(second) home/faultline schema")
      // A commit that does not change the sources does not cause a build.
      try copy.write("text", to: "home/README.md")
      _ = try copy.commit()
      #expect(try copy.shell("home/faultline schema") == "debug \(second) home/faultline schema")
      #expect(copy.builds == 3)
    }
  }
}
