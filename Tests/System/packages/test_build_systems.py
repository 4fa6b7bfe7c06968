"""Tests the manifests' flags, the launcher and the scripts with both of SwiftPM's build systems.

A real build takes minutes, so these tests build a few lines of code with the real flags.
"""

import os
import pathlib
import shutil
import subprocess

import pytest
from support import ROOT

pytestmark = pytest.mark.swift_build
COPIED = ["faultline", "scripts/test", "scripts/lib/link-inputs", "Tests/EndToEnd/Package.swift"]
PACKAGE = """
let package = Package(
  name: "faultline",
  products: [
    .executable(name: "faultline", targets: ["FaultlineMain"]),
    .library(name: "FaultlinePrimitives", targets: ["FaultlinePrimitives"]),
  ],
  targets: [
    target("Base/Primitives"), target("Base/TestTraits"), cTarget("Tools/CCommit"), executable("Main", "Primitives"),
    tests("Base/Primitives", "Primitives"),
  ])
"""
DEPENDENT = """// swift-tools-version: 6.2
import PackageDescription

let package = Package(
  name: "user", dependencies: [.package(path: "../faultline")],
  targets: [.executableTarget(name: "user", dependencies: [.product(name: "FaultlinePrimitives", package: "faultline")])])
"""
MAIN = "import FaultlinePrimitives\nprint(mode())"
TEST = "import Testing\n@Test func adds() { #expect(1 + 1 == 2) }"
FILES = {
    # Whole-module flags make a difference only in a module with several files.
    "faultline/Sources/Base/Primitives/A.swift": "func isOptimized() -> Bool { !_isDebugAssertConfiguration() }",
    "faultline/Sources/Base/Primitives/B.swift": 'public func mode() -> String { isOptimized() ? "fast" : "slow" }',
    "faultline/Sources/Base/TestTraits/A.swift": "",
    "faultline/Sources/Tools/CCommit/include/commit.h": "",
    "faultline/Sources/Tools/CCommit/commit.c": "",
    "faultline/Sources/Tools/Main/main.swift": MAIN,
    "faultline/Tests/Unit/Base/PrimitivesTests/A.swift": TEST,
    "faultline/Tests/EndToEnd/Tests/A.swift": TEST,
    "faultline/Tests/EndToEnd/Tests/B.swift": "",
    "user/Package.swift": DEPENDENT,
    "user/Sources/user/main.swift": MAIN,
}


@pytest.fixture
def clone(tmp_path: pathlib.Path) -> pathlib.Path:
    """A small package with Faultline's flags and scripts. The package `user` next to it depends on it."""
    flags = (ROOT / "Package.swift").read_text().partition("\n// The layers")[0].replace(" + [arguments]", "")
    files = FILES | {"faultline/Package.swift": flags + PACKAGE}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text + "\n")
    (tmp_path / "faultline/scripts/lib").mkdir(parents=True)
    for name in COPIED:
        shutil.copy(ROOT / name, tmp_path / "faultline" / name)
    return tmp_path / "faultline"


def shell(command: str, directory: pathlib.Path) -> str:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("FAULTLINE_")}
    done = subprocess.run(command, shell=True, cwd=directory, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.splitlines()[-1]


@pytest.mark.parametrize("system", ["native", "swiftbuild"])
def test_a_dependent_package_builds_and_gets_optimized_modules(clone: pathlib.Path, system: str) -> None:
    assert shell(f"swift run --build-system {system} user", clone.parent / "user") == "fast"


@pytest.mark.parametrize("system", ["native", "swiftbuild"])
def test_the_scripts_find_the_executable_its_objects_and_the_tests(clone: pathlib.Path, system: str) -> None:
    launcher = f"FAULTLINE_BUILD_SYSTEM={system} ./faultline"
    assert shell(f"{launcher} run", clone) == "fast"
    relink = "scripts/lib/link-inputs .build/debug/faultline >inputs && swiftc @inputs -o relinked && ./relinked"
    assert shell(relink, clone) == "fast"
    assert shell(f"{launcher} test --all", clone) == "2 passed, 0 failed, 0 skipped"
