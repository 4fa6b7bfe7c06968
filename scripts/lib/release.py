"""Completes the release archive and builds the wheel. Usage: release.py ARCHIVE OUT

Adds the Python sources and the third-party notices to the unpacked archive in the directory ARCHIVE, and writes the
wheel to the directory OUT. `scripts/package` calls this script.
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
METADATA = """\
Metadata-Version: 2.1
Name: faultline-sim
Version: {version}
Summary: A deterministic simulator that finds bugs in distributed systems
Requires-Python: >=3.8
Provides-Extra: gym
Requires-Dist: gymnasium>=1.0; extra == "gym"
Requires-Dist: numpy; extra == "gym"
Description-Content-Type: text/markdown

"""


def output(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def copy_notices(directory):
    """Copies the licenses of all libraries that are linked into the executable."""
    checkouts, documents = ROOT / ".build/checkouts", pathlib.Path("/usr/share/doc")
    toolchain = pathlib.Path(
        re.search(r'"runtimeResourcePath": "(.*)"', output("swiftc", "-print-target-info"))[1]
    ).parents[1]
    sources = {
        name: next((checkouts / name).glob("LICENSE*")) for name in ["Yams", "SwiftCSV", "swift-argument-parser"]
    }
    sources["swift-and-foundation"] = toolchain / "share/swift/LICENSE.txt"
    # Yams bundles LibYAML, and Foundation bundles ICU, but neither includes the notice.
    packages = {
        "sqlite": "libsqlite3-dev",
        "zlib": "zlib1g-dev",
        "libstdc++": "libstdc++6",
        "libyaml": "libyaml-0-2",
        "icu": "libicu-dev",
        "libxml2": "libxml2-dev",
        "liblzma": "liblzma-dev",
    }
    sources.update({name: documents / package / "copyright" for name, package in packages.items()})
    directory.mkdir()
    for name, source in sources.items():
        shutil.copyfile(source, directory / f"{name}.txt")


def write_wheel(archive, out):
    """Writes a wheel, following the "Binary distribution format" of the Python packaging specifications."""
    program = archive / "faultline"
    version = re.search(r"\d+\.\d+\.\d+", output(program, "--version"))[0]
    glibc = max(int(minor) for minor in re.findall(rb"GLIBC_2\.(\d+)", program.read_bytes()))
    tag = f"py3-none-manylinux_2_{glibc}_{output('uname', '-m').strip()}"
    with tempfile.TemporaryDirectory() as root:
        data, info = (pathlib.Path(root, f"faultline_sim-{version}.{suffix}") for suffix in ["data", "dist-info"])
        shutil.copytree(archive, data / "data/share/faultline")
        (data / "scripts").mkdir()
        (data / "data/share/faultline/faultline").rename(data / "scripts/faultline")
        for module in "pytest_faultline.py", "faultline_gym.py":
            shutil.copy(archive / "python" / module, root)
        shutil.copytree(archive / "python/examples", pathlib.Path(root, "faultline_examples"))
        info.mkdir()
        (info / "METADATA").write_text(METADATA.format(version=version) + (archive / "README.md").read_text())
        (info / "WHEEL").write_text(
            f"Wheel-Version: 1.0\nGenerator: faultline\nRoot-Is-Purelib: false\nTag: {tag}\n"
        )
        (info / "entry_points.txt").write_text("[pytest11]\nfaultline = pytest_faultline\n")
        output(sys.executable, "-m", "wheel", "pack", "--dest-dir", out, root)


unpacked = pathlib.Path(sys.argv[1])
copy_notices(unpacked / "notices")
shutil.copytree(
    ROOT / "python", unpacked / "python", ignore=shutil.ignore_patterns("__pycache__", "build", "*.egg-info")
)
write_wheel(unpacked, sys.argv[2])
