"""The package in Benchmarks/lab uses `package` declarations, so any change to Faultline can break it."""

import pytest
from support import LAUNCHER, ROOT, succeed


@pytest.mark.packages
def test_the_benchmarks_build_and_their_tests_pass():
    # `swift test` would compile all modules again, to allow testable imports.
    options = ["--package-path", "Benchmarks/lab", "--disable-build-manifest-caching", "--build-tests"]
    succeed(LAUNCHER, "--release", "build", *options)
    tests = ROOT / ".build/release/LabPackageTests.xctest"
    output = succeed("env", "NO_COLOR=1", tests, "--testing-library", "swift-testing")
    assert "✔ Test run with" in output
    succeed(LAUNCHER, "lab", "--release", "bench", "--help")
