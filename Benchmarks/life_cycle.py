#!/usr/bin/env python3
"""Checks that findings survive harmless changes of a program, and are reported as fixed after a fix.

    Benchmarks/life_cycle.py .build/release/faultline [BUG...]

Each bug is hunted once. Every later hunt gets only the findings file, as a CI job without a cache would, and makes
one new run besides its rechecks. The output is a Markdown table. The exit code is 1 if more than 4 % of the findings
did not stay open, or if a fix was not confirmed.
"""

import json
import pathlib
import shutil
import subprocess
import sys
import tempfile

SERVERS = pathlib.Path(__file__).resolve().parents[1] / "Tests/Fixtures/Findings"
BUGS = {
    "log": ["NO_SYNC", "WRONG_OFFSET", "TORN_RECORD", "STALE_LOCK"],
    "snapshot": ["NO_DIRECTORY_SYNC", "IN_PLACE", "LEFTOVER"],
    "proxy": ["STALE_CACHE", "EXIT_ON_TIMEOUT", "NO_RECONNECT"],
}
# The compiler flags and the scenario settings of each harmless change.
CHANGES = {
    "log lines": (["-DLOG_LINES"], []),
    "compiler flags": (["-O3", "-static"], []),
    "timeout": (["-DTIMEOUT_MS=170"], []),
    "random number": (["-DEXTRA_RANDOM"], []),
    "all, and the duration": (
        ["-DLOG_LINES", "-O3", "-DTIMEOUT_MS=230", "-DEXTRA_RANDOM"],
        ["--set", "duration=3300ms"],
    ),
}
MAX_LOST_SHARE = 0.04


def hunt(program, directory, server, flags, options):
    """Builds the server, and returns the exit code and the findings of a hunt without a cache."""
    subprocess.run(["cc", "-w", "-O1", *flags, "-o", directory / "store", SERVERS / f"{server}.c"], check=True)
    scenario = shutil.copy(SERVERS / ("cluster.yaml" if server == "proxy" else "single.yaml"), directory)
    command = [program, "hunt", scenario, "--out", directory / "out", "--fresh", "--format", "json", "--quiet"]
    result = subprocess.run([*command, *options], stdout=subprocess.PIPE, check=False)
    return result.returncode, json.loads(result.stdout)["scenarios"][0]["findings"]


def follow(program, directory, server, bug):
    """Returns the cells of a bug's row, the number of changes that lost its finding, and whether the fix passed."""
    search = ["--runs", "200", "--fail-fast", "--update-findings"]
    _, findings = hunt(program, directory, server, [f"-D{bug}"], search)
    if not findings:
        return [server, bug, "not found"], len(CHANGES), False
    first = findings[0]
    nearby = first.get("nearby", {})
    cells = [server, f"`{bug}`", f"`{first['id']}`", f"{nearby.get('failures')} of {nearby.get('runs')}"]
    lost = 0
    for flags, settings in CHANGES.values():
        code, findings = hunt(program, directory, server, [f"-D{bug}", *flags], ["--runs", "1", *settings])
        same = next(finding for finding in findings if finding["id"] == first["id"])
        is_open = code == 1 and same["state"] == "open" and len(findings) == 1
        lost += not is_open
        others = ", ".join(f"{finding['id']}: {finding['state']}" for finding in findings)
        cells.append(f"run {same['first_run']}" if is_open else f"**{others}**")
    code, findings = hunt(program, directory, server, [], ["--stages", "survey", "--runs", "100"])
    is_fixed = code == 0 and [finding["state"] for finding in findings] == ["fixed"]
    cells.append(f"fixed after {findings[0]['passes']}" if is_fixed else f"**{findings[0]['state']}, exit {code}**")
    return cells, lost, is_fixed


def main():
    program = pathlib.Path(sys.argv[1]).resolve()
    bugs = [(server, bug) for server in BUGS for bug in BUGS[server] if bug in (sys.argv[2:] or [bug])]
    headers = ["server", "bug", "finding", "nearby failures", *CHANGES, "fix"]
    print("|", " | ".join(headers), "|\n" + "|---" * len(headers) + "|")
    lost = fixed = 0
    for server, bug in bugs:
        with tempfile.TemporaryDirectory() as name:
            directory = pathlib.Path(name)
            directory.chmod(0o755)
            cells, lost_here, is_fixed = follow(program, directory, server, bug)
        lost += lost_here
        fixed += is_fixed
        print("|", " | ".join(cells), "|", flush=True)
    total = len(bugs) * len(CHANGES)
    print(f"\n{total - lost} of {total} findings stayed open under the same ID. {fixed} of {len(bugs)} were fixed.")
    return int(lost > total * MAX_LOST_SHARE or fixed < len(bugs))


if __name__ == "__main__":
    sys.exit(main())
