"""release.py FOLDER OUT: adds the notices of the libraries to the unpacked archive in FOLDER, and writes its wheel to the folder OUT.

`./faultline release` calls it.
"""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HOME = pathlib.Path(__file__).resolve().parents[1]
METADATA = """\
Metadata-Version: 2.1
Name: faultline-sim
Version: {version}
Summary: A deterministic simulator that finds failures of distributed systems
Requires-Python: >=3.8
Description-Content-Type: text/markdown

"""


def output(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout


def copy_notices(folder):
    """Copies the licences of all that is linked into the program."""
    checkouts, documents = HOME / ".build/checkouts", pathlib.Path("/usr/share/doc")
    toolchain = pathlib.Path(re.search(r'"runtimeResourcePath": "(.*)"', output("swiftc", "-print-target-info"))[1]).parents[1]
    sources = {name: next((checkouts / name).glob("LICENSE*")) for name in ["Yams", "swift-argument-parser"]}
    sources["swift-and-foundation"] = toolchain / "share/swift/LICENSE.txt"
    # Yams has a copy of LibYAML, and Foundation one of ICU, without their notices.
    packages = {"sqlite": "libsqlite3-dev", "zlib": "zlib1g-dev", "libstdc++": "libstdc++6", "libyaml": "libyaml-0-2", "icu": "libicu-dev"}
    sources.update({name: documents / package / "copyright" for name, package in packages.items()})
    folder.mkdir()
    for name, source in sources.items():
        shutil.copyfile(source, folder / f"{name}.txt")


def write_wheel(archive, out):
    """The layout is that of the "Binary distribution format" of Python's packaging specifications."""
    program = archive / "faultline"
    version = re.search(r"\d+\.\d+\.\d+", output(program, "--version"))[0]
    glibc = max(int(minor) for minor in re.findall(rb"GLIBC_2\.(\d+)", program.read_bytes()))
    tag = f"py3-none-manylinux_2_{glibc}_{output('uname', '-m').strip()}"
    with tempfile.TemporaryDirectory() as root:
        data, info = (pathlib.Path(root, f"faultline_sim-{version}.{ending}") for ending in ["data", "dist-info"])
        shutil.copytree(archive, data / "data/share/faultline")
        (data / "scripts").mkdir()
        (data / "data/share/faultline/faultline").rename(data / "scripts/faultline")
        shutil.copy(HOME / "python/pytest_faultline.py", root)
        info.mkdir()
        (info / "METADATA").write_text(METADATA.format(version=version) + (archive / "README.md").read_text())
        (info / "WHEEL").write_text(f"Wheel-Version: 1.0\nGenerator: faultline\nRoot-Is-Purelib: false\nTag: {tag}\n")
        (info / "entry_points.txt").write_text("[pytest11]\nfaultline = pytest_faultline\n")
        output(sys.executable, "-m", "wheel", "pack", "--dest-dir", out, root)


unpacked = pathlib.Path(sys.argv[1])
copy_notices(unpacked / "notices")
write_wheel(unpacked, sys.argv[2])
