#!/usr/bin/env python3
"""Tests severe server failure modes with every workload, client, file format and command.

With default expectations, every sabotaged cell must exit with 1, and the correct server (mode `none`) must pass.
Workloads and built-in clients come from `faultline schema`, and `faultline validate` decides which combinations are
valid, so new ones are covered automatically.
"""

import argparse
import collections
import concurrent.futures
import functools
import itertools
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time

import fixtures

Cell = collections.namedtuple("Cell", "mode workload client format command")

PROCESS_MODES = ["none", "hangs-at-start", "exits", "exits-with-0", "crash-loop"]
MODES = PROCESS_MODES + [
    "hangs-later",
    "never-responds",
    "closes-connections",
    "crashes-on-request",
    "garbage",
    "loses-everything",
    "drops-writes",
    *fixtures.SCOPES,
    "generated",
]
# Commands, clients and formats are ordered by cost, because the pairwise sample prefers earlier values.
COMMANDS = {
    "run": ["--artifacts", "none", "--no-diagnosis"],
    "sweep": ["--seeds", "1..2", "--fail-fast", "--no-report", "--jobs", "1"],
    "hunt": ["--runs", "3", "--fail-fast", "--shrink", "1ms", "--jobs", "1"],
    "crashes": [
        "--fail-fast",
        "--from",
        "500ms",
        "--until",
        "1400ms",
        "--down",
        "100ms",
        "--states",
        "0",
        "--shard",
        "1/9",
        "--shrink",
        "1ms",
        "--jobs",
        "1",
    ],
}
# Reports rerun each failure several times, so only the pairwise sample writes them.
REPORTING_COMMANDS = ("hunt", "crashes")
# A hunt says so if its first runs have no evidence about some kind of fault. It then continues, as a user would.
MAX_CONTINUATIONS = 10
INCONCLUSIVE = 2
BAD_INPUT = 65
TIME_LIMIT_SECONDS = 1800


def is_applicable(cell):
    """Returns whether the failure mode applies to this cell and violates a guarantee of its workload."""
    mode, workload, client, _, command = cell
    if client not in fixtures.OWN_CLIENTS:
        # These clients need their real servers, which can only be sabotaged from outside.
        return mode in PROCESS_MODES
    if mode in fixtures.SCOPES:
        return fixtures.can_affect(fixtures.SCOPES[mode], cell) and (workload, command) != ("echo", "crashes")
    if client == "maelstrom" and mode == "closes-connections":
        return False
    if workload == "echo" and (command == "crashes" or mode in ("loses-everything", "drops-writes")):
        return False  # Nothing is written.
    if workload == "lock" and mode in ("garbage", "loses-everything"):
        return False  # A token can be anything, and a free lock has nothing to lose.
    # These tests retry until a request succeeds, so they pass with a server that fails some.
    return mode != "generated" or workload not in ("test", "suite")


def pairwise(cells):
    """Greedily selects cells until every pair of values is covered."""
    pairs = {cell: set(itertools.combinations(enumerate(cell), 2)) for cell in cells}
    uncovered = set().union(*pairs.values())
    for wanted in range(len(pairs[cells[0]]), 0, -1):
        for cell in cells:
            if len(pairs[cell] & uncovered) >= wanted:
                uncovered -= pairs[cell]
                yield cell


def execute(program, directory, *arguments):
    return subprocess.run(
        [program, *arguments],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        env=os.environ | {"FAULTLINE_CACHE": str(directory / "cache")},
        timeout=TIME_LIMIT_SECONDS,
    )


def conclude(faultline, command, out, writes_reports=False):
    """Calls `faultline` with the options for a command, and continues an inconclusive hunt."""
    options = COMMANDS[command] + ["--out", out]
    if command in REPORTING_COMMANDS and not writes_reports:
        options.append("--no-report")
    done = faultline(*options)
    for _ in range(MAX_CONTINUATIONS):
        if command == "hunt" and done.returncode == INCONCLUSIVE:
            done = faultline(*options)
    return done


class Matrix:
    def __init__(self, program, directory, writes_reports=False):
        self.writes_reports = writes_reports
        self.program, self.directory = program, directory
        schema = json.loads(subprocess.check_output([program, "schema"]))["properties"]
        self.workloads = [
            name
            for name in schema["workload"]["properties"]["type"]["enum"]
            if name not in fixtures.WORKLOAD_ALIASES
        ]
        built_in = schema["cluster"]["properties"]["server"]["properties"]["client"]["properties"]["builtin"][
            "enum"
        ]
        self.clients = fixtures.OWN_CLIENTS + [
            name for name in built_in if name not in fixtures.OWN_CLIENTS + fixtures.CLIENT_ALIASES
        ]
        fixtures.install(directory)

    def faultline(self, command, cell, *options):
        path = self.directory / ("_".join(cell) + ".yaml")
        path.write_text(json.dumps(fixtures.scenario(cell)))
        return execute(self.program, self.directory, command, path, *options)

    def cells(self, selection):
        def chosen(dimension, values):
            return [value for value in values if value in (selection[dimension] or values)]

        supported = [
            (client, workload)
            for client, workload in itertools.product(
                chosen("client", self.clients), chosen("workload", self.workloads)
            )
            if fixtures.fits(client, workload)
            and self.faultline("validate", Cell("none", workload, client, "scenario", "run")).returncode
            != BAD_INPUT
        ]
        unused = set(chosen("client", self.clients) + chosen("workload", self.workloads)).difference(*supported)
        if unused and not selection["workload"] and "lines" in chosen("client", self.clients):
            sys.exit(f"no valid scenario has {', '.join(sorted(unused))}")
        for command, (client, workload), mode in itertools.product(
            chosen("command", COMMANDS), supported, chosen("mode", MODES)
        ):
            for file_format in chosen("format", fixtures.formats(client)):
                if is_applicable(cell := Cell(mode, workload, client, file_format, command)):
                    yield cell

    def run(self, cell):
        start = time.monotonic()
        with tempfile.TemporaryDirectory() as out:
            faultline = functools.partial(self.faultline, cell.command, cell)
            done = conclude(faultline, cell.command, out, self.writes_reports)
        return done, time.monotonic() - start


def pinned_workers():
    """Returns a pool with one thread on each CPU. A cell is about 15 % faster if its processes share one CPU."""
    cpus = list(os.sched_getaffinity(0))
    return concurrent.futures.ThreadPoolExecutor(
        len(cpus), initializer=lambda: os.sched_setaffinity(0, [cpus.pop()])
    )


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath, help="the faultline executable")
    parser.add_argument(
        "--pairwise", action="store_true", help="run a sample with every pair of values, instead of all cells"
    )
    parser.add_argument("--seventh", type=int, choices=range(1, 8), help="run only this seventh of the cells")
    parser.add_argument("--list", action="store_true", help="print the cells, and run nothing")
    parser.add_argument(
        "--keep", type=pathlib.Path, help="write the scenarios into this new directory, and keep them"
    )
    for dimension in Cell._fields:
        parser.add_argument(f"--{dimension}", nargs="+", help="only these values")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary, pinned_workers() as pool:
        matrix = Matrix(options.program, (options.keep or pathlib.Path(temporary)).absolute(), options.pairwise)
        cells = list(matrix.cells(vars(options)))
        if not cells:
            sys.exit("no cell matches")
        if options.pairwise:
            cells = list(pairwise(cells))
        if options.seventh:
            cells = cells[options.seventh - 1 :: 7]
        if options.list:
            return print(*map(" ".join, cells), sep="\n")
        wrong = 0
        for number, (cell, (done, seconds)) in enumerate(zip(cells, pool.map(matrix.run, cells)), 1):
            is_right = done.returncode == (0 if cell.mode == "none" else 1)
            wrong += not is_right
            print(
                f"{number}/{len(cells)}",
                *cell,
                f"exit {done.returncode}, {seconds:.1f} s",
                "" if is_right else "WRONG\n" + done.stdout,
                flush=True,
            )
    print(f"sabotage: {len(cells) - wrong} passed, {wrong} failed")
    sys.exit(wrong > 0)


if __name__ == "__main__":
    main()
