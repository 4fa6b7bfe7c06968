import re
import shutil

import pytest
from support import call, succeed


@pytest.mark.packages
def test_the_executable_in_the_archive_runs_without_swift(tmp_path, dist):
    succeed("tar", "-xzf", next(dist.glob("*.tar.gz")), "-C", tmp_path)
    linked = succeed("ldd", tmp_path / "faultline/faultline")
    assert "swift" not in linked.lower()
    # The root file system has only the executable, libc, and libgcc_s, which pthread_exit needs.
    unwinder = re.search(r"/\S*x86\S*/libgcc_s.so.1", succeed("/sbin/ldconfig", "-p"))[0]
    for library in [*re.findall(r"/\S+", linked), unwinder]:
        copy = tmp_path / library.lstrip("/")
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(library, copy)
    for name in "proc", "tmp":
        (tmp_path / name).mkdir()
    run = "faultline/faultline run faultline/scenarios/raft/leader-crash.yaml --out tmp/alone"
    mount = "mount -t proc proc proc"
    # Some containers cannot mount /proc, and so must do without chroot.
    can_mount = call("unshare", "--mount", "sh", "-c", mount, cwd=tmp_path).returncode == 0
    command = (
        ["unshare", "--mount", "sh", "-c", f"{mount} && chroot . {run}"]
        if can_mount
        else ["env", "-i", *run.split()]
    )
    assert "passed (6 checks)" in succeed(*command, cwd=tmp_path)
