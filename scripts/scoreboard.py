#!/usr/bin/env python3
"""Prints the tables in results/bugs.md.

`scenarios` checks that each bug's pattern matches the failure of its scenario, and that its control passes. `hunts`
measures the CPU time that blind hunts need to find each bug. Both accept names of systems or bugs, and default to
all of the chosen board. A bug that a hunt has found is confirmed if its control passes the hunt's finding.
"""

import argparse
import concurrent.futures
import contextlib
import json
import math
import os
import pathlib
import re
import signal
import sqlite3
import statistics
import subprocess
import sys
import time
from typing import NamedTuple

import scenarios
from ruamel.yaml import YAML

INPUTS = scenarios.ROOT / "scripts/scoreboards"
SERVER = "cluster.server"
ETCD, REDIS = "https://github.com/etcd-io/etcd/issues", "https://github.com/redis/redis"
NATS, ZOOKEEPER = "https://github.com/nats-io/nats-server/issues", "https://issues.apache.org/jira/browse/ZOOKEEPER"
JEPSEN = "https://jepsen.io/analyses"
CONTROL_SEEDS = 3
MODES = ["guided", "independent"]
# The mode `without-line` is a guided hunt that ignores the signal `line`.
SIGNALS = ["call", "state", "line", "function", "progress", "remediation", "aim"]
SIGNAL_MODES = [f"without-{signal}" for signal in SIGNALS]


def version(directory):
    return f"{SERVER}.environment.PATH={directory}/bin:/usr/bin:/bin"


class Bug(NamedTuple):
    name: str
    report: str
    # A regular expression over a failure and its faults, if the scenario's `expected_verdict` does not
    # identify the bug among the findings of a hunt.
    pattern: str = ""
    # The zero-based sweep points at which a match counts. Empty if no blind workload can expose the bug.
    points: list = range(100)
    # The label and the settings of a configuration that does not have the bug.
    control: tuple = ()
    # The scenario with handwritten faults and its settings, if it is not bugs/NAME.yaml.
    written: tuple = ()
    # Whether a person must decide if a matching failure is this bug.
    needs_review: bool = False

    @property
    def failure(self):
        """The regular expression that recognizes this bug."""
        if self.pattern:
            return self.pattern
        expected = scenarios.expectation(INPUTS / f"bugs/{self.name}.yaml")
        name = "linearizability violated" if expected.violation == "linearizable" else expected.violation
        assert name, f"{self.name} needs a pattern or a named violation"
        return re.escape(expected.message or name)


class System(NamedTuple):
    name: str
    # The scenario for blind hunts, followed by its settings.
    hunt: tuple
    bugs: list


SNAPSHOTS = "`innodb_snapshot_isolation`", f"{SERVER}.environment.CHECK=ON"
DEBIAN = "Debian's version", f"{SERVER}.environment.PATH=/usr/bin:/bin"
FENCED = "`fenced-lock`", "workload.type=fenced-lock"
EXT4 = "ext4", "disks.filesystem=ext4"
SINGLE = range(2, 6)
# Hunts store "power: n1", and runs print "power of n1".
POWER = "power(:| of) "
ONE_POWER_LOSS = rf"(?!.*{POWER}.*{POWER}).*{POWER}n\d(?!,n)"
KNOWN_SYSTEMS = [
    System(
        "etcd",
        ("hunts/etcd",),
        [
            Bug(
                "etcd-18089",
                f"{ETCD}/18089",
                r"left the deletion .* at revision (\d+) out of a watch from revision \1",
            ),
            Bug("etcd-11456", f"{ETCD}/11456", control=FENCED),
            Bug("etcd-2877", f"{ETCD}/2877", "recovers violated: no operation succeeded", SINGLE),
            Bug("etcd-16596", f"{ETCD}/16596", "process-runs.*(invalid database|bus error|SIGBUS|too small|panic)"),
            Bug("etcd-17780", f"{ETCD}/17780"),
            Bug("etcd-15247", f"{ETCD}/15247", points=[]),
            Bug("etcd-20418", f"{ETCD}/20418", points=[0], control=("3.4.16", version("/opt/etcd-3.4.16"))),
        ],
    ),
    System(
        "etcd-3.4.3",
        ("hunts/etcd", version("/opt/etcd-3.4.3")),
        [
            Bug("etcd-14370", f"{ETCD}/14370", "linearizability violated|no-element-is-lost", SINGLE, DEBIAN),
            Bug("etcd-11651", f"{ETCD}/11651", points=[], control=DEBIAN),
        ],
    ),
    System(
        "redis-7.0.0",
        ("hunts/redis", version("/opt/redis-7.0.0")),
        [
            Bug(
                "redis-10737",
                f"{REDIS}/pull/10737",
                f"linearizability violated.*{POWER}|Unable to obtain the AOF",
                points=[1],
                control=DEBIAN,
            ),
        ],
    ),
    System(
        "redis",
        ("hunts/redis",),
        [
            Bug(
                "redis-10924", f"{REDIS}/pull/10924", "WRONGPASS", control=("7.2.11", version("/opt/redis-7.2.11"))
            ),
            Bug("redis-14058", f"{REDIS}/pull/14058", points=[1], control=EXT4),
            Bug(
                "redis-3730", f"{REDIS}/issues/3730", "linearizability violated|no-element-is|nothing-invented", [2]
            ),
            Bug(
                "redis-lock",
                "https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html",
                control=FENCED,
            ),
        ],
    ),
    System(
        "redis-sentinel",
        ("../../scenarios/servers/redis-steady",),
        [
            Bug("redis-sentinel", "https://aphyr.com/posts/283-jepsen-redis"),
        ],
    ),
    System(
        "nats",
        ("hunts/nats",),
        [
            Bug("nats-7564", f"{NATS}/7564", f"linearizability violated.*{POWER}", [0]),
            Bug("nats-7567", f"{NATS}/7567", f"linearizability violated{ONE_POWER_LOSS}", [0, 1]),
            Bug(
                "nats-7549",
                f"{NATS}/7549",
                "linearizability violated.*damage",
                [2],
                ("without the damage", "faults=[{at: 10s, for: 100ms, crash: all}]"),
            ),
        ],
    ),
    System(
        "zookeeper",
        ("hunts/zookeeper",),
        [
            Bug("zookeeper-2332", f"{ZOOKEEPER}-2332"),
            Bug("zookeeper-2003", f"{ZOOKEEPER}-2003", points=[2], control=EXT4),
            Bug("zookeeper-snapshot", "https://github.com/dsrhaslab/lazyfs", control=EXT4),
        ],
    ),
    System(
        "postgres-12.3",
        ("hunts/postgres", version("/opt/postgresql-12.3")),
        [
            Bug("postgres-g2-item", f"{JEPSEN}/postgresql-12.3", control=("15", version("/usr/lib/postgresql/15"))),
        ],
    ),
    System(
        "postgres-10.6",
        ("hunts/postgres", version("/opt/postgresql-10.6"), f"{SERVER}.environment.SEGMENTS=''"),
        [
            Bug(
                "postgres-fsync",
                "https://wiki.postgresql.org/wiki/Fsync_Errors",
                points=[1],
                control=("15", version("/usr/lib/postgresql/15")),
            ),
        ],
    ),
    System(
        "mariadb",
        ("hunts/mariadb",),
        [
            Bug("mariadb-lost-update", f"{JEPSEN}/mysql-8.0.34", control=SNAPSHOTS),
            Bug("mariadb-repeated-read", f"{JEPSEN}/mysql-8.0.34", control=SNAPSHOTS),
        ],
    ),
    System(
        "galera",
        ("hunts/galera",),
        [
            Bug(
                "galera-stale-read",
                "https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2",
                control=("`wsrep_sync_wait`", f"{SERVER}.environment.WAIT=1"),
            ),
        ],
    ),
    System(
        "mongodb",
        ("hunts/mongodb",),
        [
            Bug(
                "mongodb-rollback",
                f"{JEPSEN}/mongodb-4.2.6",
                points=[0],
                control=("`majority`", f"{SERVER}.client.options.write_concern=majority"),
            ),
        ],
    ),
    System(
        "sqlite",
        ("hunts/sqlite",),
        [
            Bug(
                "sqlite-journal",
                "https://sqlite.org/pragma.html#pragma_synchronous",
                f"linearizability violated.*{POWER}",
                control=("`extra`", f"{SERVER}.environment.PRAGMAS=pragma synchronous = extra"),
            ),
        ],
    ),
]


HASHICORP = "https://github.com/hashicorp/raft/issues"
HASHICORP_SYSTEM = System(
    "hashicorp-raft",
    ("protocol/hashicorp",),
    [
        Bug("hashicorp-695", f"{HASHICORP}/695", "agree violated"),
        Bug("hashicorp-696", f"{HASHICORP}/696", "leadership transfer in progress"),
        Bug("hashicorp-697", f"{HASHICORP}/697", "its installs changed"),
    ],
)
CONSUL = System(
    "consul",
    ("autopilot/consul",),
    [
        Bug(
            "consul-8118",
            "https://github.com/hashicorp/consul/issues/8118",
            "available violated",
            control=("`min_quorum`", f"{SERVER}.environment.MIN_QUORUM=3"),
        )
    ],
)


def catalog(directory):
    return YAML(typ="safe").load(INPUTS / directory / "bugs.yaml")


def planted_systems():
    """Returns one system for each planted defect. Any failure counts, because the correct server has none."""

    def system(defect):
        name = defect["name"]
        selection = f"{SERVER}.environment.DEFECT={name}"
        settings = [f"{key}={json.dumps(value)}" for key, value in defect.get("settings", {}).items()]
        control = "the correct server", f"{SERVER}.environment.DEFECT=none"
        bug = Bug(name, "", "failed", control=control, written=(f"protocol/written/{name}", selection))
        return System(name, ("protocol/raft", selection, *settings), [bug])

    return [system(defect) for defect in catalog("protocol")["defects"]]


def window_systems():
    """Returns one system for each defect of a small program that was written for the feedback signals."""

    def system(name):
        bug = Bug(name, "", "failed", control=("the fixed version", f"{SERVER}.environment.TWIN=twin"))
        return System(name, ("hunts/windows", f"{SERVER}.environment.DEFECT={name}"), [bug])

    return [system(name) for name in ["file", "recovery", "line", "function", "guidance"]]


def unseen_systems(key):
    """Returns the held-out systems. `key` selects their scenarios with or without invariants."""

    def bug(entry):
        patterns = [entry[key] for key in ["pattern", "invariant_pattern"] if key in entry]
        needs_review = "condition" in entry
        control = tuple(entry.get("control", ()))
        return Bug(entry["name"], entry["report"], "|".join(patterns), control=control, needs_review=needs_review)

    systems = catalog("unseen")["systems"]
    return [System(each["name"], tuple(each[key]), [bug(entry) for entry in each["bugs"]]) for each in systems]


BOARDS = {
    "known": lambda: KNOWN_SYSTEMS,
    "hashicorp": lambda: [HASHICORP_SYSTEM],
    "autopilot": lambda: [CONSUL],
    "planted": planted_systems,
    "windows": window_systems,
    "unseen": lambda: unseen_systems("invariants"),
    "unseen-without-invariants": lambda: unseen_systems("hunt"),
}


def command(verb, scenario, *settings):
    return [arguments.faultline, verb, INPUTS / f"{scenario}.yaml", *(f"--set={each}" for each in settings)]


def run(bug, *settings):
    """Runs a bug's scenario. Returns the exit code, and the output joined into one line."""
    return run_scenario(*(bug.written or [f"bugs/{bug.name}"]), *settings)


def run_scenario(scenario, *settings, output="text"):
    options = ["--artifacts=none", f"--format={output}"]
    done = subprocess.run(command("run", scenario, *settings) + options, capture_output=True, text=True)
    assert done.returncode in (0, 1, 2), done.stderr
    return done.returncode, " ".join(done.stdout.split())


def passes_checks(scenario, *settings):
    """Whether all checks hold in a run. Some faults of a finding that was not shrunk may have no effect."""
    summary = json.loads(run_scenario(scenario, *settings, output="json")[1])
    checks = [each for each in summary["expectations"] if not each.get("missed_fault")]
    return summary["verdict"] != "violation" and all(each["verdict"] == "held" for each in checks)


def scenario_row(bug):
    code, text = run(bug)
    is_expected, remark = code == 1 and re.search(bug.failure, text), "none"
    if bug.control:
        name, *settings = bug.control
        codes = [run(bug, *settings)[0]] + [
            run(bug, *settings, f"seed={100 + each}")[0] for each in range(1, CONTROL_SEEDS)
        ]
        is_expected = is_expected and 0 in codes and 1 not in codes
        remark = f"{name}: {codes.count(0)} of {CONTROL_SEEDS} pass"
    name = f"[{bug.name}]({bug.report})" if bug.report else bug.name
    return f"| {name} | {remark} |" + ("" if is_expected else " WRONG")


def cpu_seconds(process):
    """Returns the CPU time of a hunt's main process, without its workers."""
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def stored_runs(store, skipped):
    """Returns the point, verdict, CPU time, sentence and record of a hunt's runs, without the first ones."""
    query = """SELECT point, verdict, cpu_ns, sentence, substr(record, 9) FROM runs JOIN trials ON run = id
               ORDER BY seed LIMIT -1 OFFSET ?"""
    try:
        with contextlib.closing(sqlite3.connect(f"file:{store}?mode=ro", uri=True)) as database:
            return database.execute(query, [skipped]).fetchall()
    except sqlite3.OperationalError:
        # The hunt has not created its tables yet.
        return []


def failure_text(sentence, record):
    """Returns the text of a stored run that the pattern of a bug is matched against."""
    return " ".join([sentence, *json.loads(record)["schedule"]["faults"]])


def hunt_directory(system, mode, seed):
    return arguments.out.resolve() / f"{system.name}-{mode}-{seed}"


def hunt_command(system, mode, seed):
    options = [f"--seed={seed}", "--jobs=1", f"--out={hunt_directory(system, mode, seed)}"]
    if mode == "independent":
        options.append("--independent")
    if mode in SIGNAL_MODES:
        options.append(f"--set=hunt.ignore_signals=[{mode.removeprefix('without-')}]")
    return command("hunt", *system.hunt, *arguments.settings) + options


def confirmation(system, mode, bug, hunts):
    """Replays the findings of the first hunt that found the bug, with the bug's control."""
    seed = next((index + 1 for index, state in enumerate(hunts) if first(bug, state) < math.inf), None)
    if seed is None or not bug.control:
        return "" if seed is None else "no control"
    if arguments.no_controls:
        return "control not run"
    subprocess.run(hunt_command(system, mode, seed) + ["--runs=0", "--shrink=1ms"], capture_output=True)
    label, *settings = bug.control
    for file in sorted(hunt_directory(system, mode, seed).glob("finding-*.yaml")):
        # Without its key `finding`, a scenario runs only with its own seed.
        plain = file.with_name("replay.yaml")
        plain.write_text(re.sub(r"(?m)^finding:.*\n", "", file.read_text()))
        code, text = run_scenario(plain.with_suffix(""))
        if code == 1 and re.search(bug.failure, text) and passes_checks(plain.with_suffix(""), *settings):
            return f"confirmed with {label}"
    return "not confirmed"


def hunt(system, mode, seed, seconds, bugs):
    """Starts or resumes a hunt, until it finds `bugs` or runs out of time. Returns its CPU time and failures."""
    out = hunt_directory(system, mode, seed)
    out.mkdir(parents=True, exist_ok=True)
    times, store = out / "times.json", out / "results.sqlite"
    state = json.loads(times.read_text()) if times.exists() else {"seconds": 0, "runs": 0, "failures": []}

    def is_over():
        return state["seconds"] >= seconds or all(first(bug, state) < math.inf for bug in bugs)

    if is_over():
        return state
    seconds_in_runs = state["seconds"]
    with subprocess.Popen(
        hunt_command(system, mode, seed) + ["--for=24h", "--no-report"], stderr=subprocess.PIPE, text=True
    ) as process:
        os.set_blocking(process.stderr.fileno(), False)
        while not is_over():
            time.sleep(0.2)
            assert process.poll() is None, f"the hunt in {system.name} exited with {process.returncode}"
            if b"are discarded" in (process.stderr.buffer.read() or b""):
                process.send_signal(signal.SIGINT)
                sys.exit(f"an executable changed since the last hunt in {out}; remove that directory")
            for point, verdict, cpu_ns, sentence, record in stored_runs(store, state["runs"]):
                seconds_in_runs += cpu_ns / 1e9
                state["runs"] += 1
                state["seconds"] = seconds_in_runs + cpu_seconds(process)
                if verdict == "violation":
                    state["failures"].append([state["seconds"], point, failure_text(sentence, record)])
        process.send_signal(signal.SIGINT)
        process.wait()
    times.write_text(json.dumps(state))
    return state


def first(bug, state):
    """Returns the CPU seconds until a hunt first found the bug, or infinity."""
    matches = (
        seconds
        for seconds, point, text in state["failures"]
        if point in bug.points and re.search(bug.failure, text)
    )
    return next(matches, math.inf)


def median(bug, hunts):
    """Returns the median time to find the bug, and its table cell. An unsuccessful hunt counts in full."""
    found = [first(bug, each) for each in hunts]
    least = statistics.median(min(seconds, each["seconds"]) for seconds, each in zip(found, hunts))
    sign = "" if least == statistics.median(found) else "> "
    return least, f"{sign}{least:.0f} s ({sum(seconds < math.inf for seconds in found)} of {len(hunts)})"


def measure(system, mode):
    """Extends the hunts until the median time is known for each bug, and returns their results."""
    # Without this check, PATH would fall back to Debian's version, which does not have the bugs.
    for directory in re.findall(r"/opt/[^/]+", " ".join(system.hunt)):
        assert os.path.isdir(directory), f"{directory} is missing; install scripts/scoreboards/bugs/*.yaml"
    bugs = [bug for bug in system.bugs if bug.points]
    # Several hunts advance in turn, so that the slowest can stop early.
    seconds = 60 if arguments.hunts > 1 else arguments.seconds
    while True:
        hunts = [
            hunt(system, mode, seed + 1, min(seconds, arguments.seconds), bugs) for seed in range(arguments.hunts)
        ]
        bugs = [bug for bug in bugs if median(bug, hunts)[1].startswith(">")]
        if not bugs or seconds >= arguments.seconds:
            return hunts
        seconds *= 1.3


def print_hunts(pool, systems):
    jobs = {(each.name, mode): pool.submit(measure, each, mode) for each in systems for mode in arguments.modes}
    gains = {mode: [] for mode in arguments.modes[1:]}
    for system in systems:
        hunts = [jobs[system.name, mode].result() for mode in arguments.modes]
        for bug in filter(lambda bug: bug.points, system.bugs):
            seconds, cells = zip(*(median(bug, each) for each in hunts))
            remark = confirmation(system, arguments.modes[0], bug, hunts[0]) + " (review)" * bug.needs_review
            print(f"| {system.name} | {bug.name} | {' | '.join(cells)} | {remark} |", flush=True)
            for mode, other_seconds, other_cell in zip(arguments.modes[1:], seconds[1:], cells[1:]):
                if not (cells[0].startswith(">") and other_cell.startswith(">")):
                    gains[mode].append(other_seconds / seconds[0])
    for mode, factors in gains.items():
        if factors:
            factor = statistics.geometric_mean(factors)
            print(f"\nFor {len(factors)} bugs, {mode} takes {factor:.2f} times as long as {arguments.modes[0]}.")


def print_scenarios(pool, systems):
    is_wrong = False
    for row in pool.map(scenario_row, [bug for system in systems for bug in system.bugs]):
        print(row, flush=True)
        is_wrong |= row.endswith("WRONG")
    sys.exit(is_wrong)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("faultline")
    parser.add_argument("table", choices=["scenarios", "hunts"])
    parser.add_argument("systems", nargs="*", metavar="system", help="a system or bug in results/bugs.md")
    parser.add_argument("--board", choices=BOARDS, default="known")
    parser.add_argument("--set", action="append", default=[], dest="settings", help="a setting for all hunts")
    parser.add_argument("--no-controls", action="store_true", help="do not replay the findings with their controls")
    parser.add_argument("--seconds", type=float, default=3600, help="CPU time limit per hunt")
    parser.add_argument("--hunts", type=int, default=5, help="number of hunts per system and mode")
    parser.add_argument("--modes", nargs="+", choices=MODES + SIGNAL_MODES, default=MODES)
    parser.add_argument(
        "--out",
        type=pathlib.Path,
        default="results/hunts/scoreboard",
        help="output directory; remove it after a rebuild",
    )
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_intermixed_args()
    systems = BOARDS[arguments.board]()
    if arguments.table == "scenarios" and arguments.board not in ["known", "planted"]:
        parser.error("only the boards known and planted have a handwritten scenario for each bug")
    names = set(arguments.systems) or {system.name for system in systems}
    if unknown := names - {each.name for system in systems for each in [system, *system.bugs]}:
        parser.error(f"found {min(unknown)}; expected a system or a bug of the board {arguments.board}")
    chosen = [
        system._replace(bugs=[bug for bug in system.bugs if names & {system.name, bug.name}]) for system in systems
    ]
    chosen = [system for system in chosen if system.bugs]
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as workers:
        (print_hunts if arguments.table == "hunts" else print_scenarios)(workers, chosen)
