#!/usr/bin/env python3
"""Prints the tables in results/bugs.md.

`scenarios` checks that each bug's pattern matches the failure of its scenario, and that its control passes. `hunts`
measures the CPU time that blind hunts and a plain random nemesis need to find each bug. Both accept names of systems
or bugs, and default to all of the chosen board. A bug that a hunt has found is confirmed if its control passes the hunt's finding.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import json
import math
import os
import pathlib
import random
import re
import signal
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple

from ruamel.yaml import YAML

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "scripts"))
import scenarios

INPUTS = scenarios.ROOT / "Benchmarks/scoreboards"
SERVER = "cluster.server"
ETCD, REDIS = "https://github.com/etcd-io/etcd/issues", "https://github.com/redis/redis"
NATS, ZOOKEEPER = "https://github.com/nats-io/nats-server/issues", "https://issues.apache.org/jira/browse/ZOOKEEPER"
JEPSEN = "https://jepsen.io/analyses"
CONTROL_SEEDS = 3
# The exit code after a run that was ended for its real time, and so has reported no CPU time.
LOST_RUN_CODE = 70
STAGES = ["survey", "random", "episodes", "mutation"]
MODES = ["hunt", "nemesis", *(f"without-{stage}" for stage in STAGES)]
# The nemesis suits a scenario of this duration, and its times grow with that of a longer one.
NEMESIS_SECONDS = 8
# Each entry has a fault, and the bounds of its duration in milliseconds.
NEMESIS = [
    ({"partition": {"isolate": "leader"}}, 100, 2000),
    ({"partition": {"isolate": "random"}}, 100, 2000),
    ({"partition": {"from": "random", "to": "others"}}, 100, 2000),
    ({"pause": "random"}, 100, 2000),
    ({"crash": "random"}, 1, 1000),
    ({"power": "random"}, 1, 1000),
    ({"power": "all"}, 1, 100),
    ({"disk": {"nodes": "random", "sync": "100ms"}}, 100, 2000),
    ({"link": {"from": "all", "to": "all", "latency": "1ms..200ms"}}, 100, 2000),
]
DATAGRAM_FAULTS = {"loss": "10%", "duplication": "10%", "reordering": "20%", "reorder_delay": "1ms..1s"}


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


LIBRAFT = System("libraft-3", ("unseen/libraft-invariants", "sweep={}"), [Bug("any failure", "", "failed")])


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


def unseen_systems():
    """Returns the systems that were once held out. A bug counts if written faults reach it in the hunt's scenario."""

    def bug(entry):
        patterns = [entry[key] for key in ["pattern", "invariant_pattern"] if key in entry]
        needs_review = "condition" in entry
        control = tuple(entry.get("control", ()))
        points = range(100) if entry["reproduced"] and "needs" not in entry else []
        return Bug(entry["name"], entry["report"], "|".join(patterns), points, control, needs_review=needs_review)

    systems = catalog("unseen")["systems"]
    return [System(each["name"], tuple(each["hunt"]), [bug(entry) for entry in each["bugs"]]) for each in systems]


BOARDS = {
    "known": lambda: KNOWN_SYSTEMS,
    "hashicorp": lambda: [HASHICORP_SYSTEM],
    "autopilot": lambda: [CONSUL],
    "planted": planted_systems,
    "windows": window_systems,
    "unseen": unseen_systems,
    "libraft": lambda: [LIBRAFT],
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
        # Another seed is needed only if a fault has no effect on the control.
        seeds = [[], *([f"seed={100 + each}"] for each in range(1, CONTROL_SEEDS))]
        codes = (run(bug, *settings, *seed)[0] for seed in seeds)
        passes = next((code for code in codes if code != 2), 2) == 0
        is_expected = is_expected and passes
        remark = f"{name}: {'passes' if passes else 'does not pass'}"
    name = f"[{bug.name}]({bug.report})" if bug.report else bug.name
    return f"| {name} | {remark} |" + ("" if is_expected else " WRONG")


def cpu_seconds(process):
    """Returns the CPU time of a hunt's main process, with that of the workers that have ended."""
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
    if mode != "hunt":
        options.append(f"--stages={','.join(stage for stage in STAGES if mode != f'without-{stage}')}")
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


def setting(system, *keys, default=None):
    """Returns a value of a system's scenario, or of one that it extends."""
    for document in scenarios.documents(INPUTS / f"{system.hunt[0]}.yaml"):
        value = document.get(".".join(keys), document.get(keys[0]))
        for key in [] if ".".join(keys) in document else keys[1:]:
            value = (value or {}).get(key)
        if value is not None:
            return value
    return default


def sweep_points(system):
    """Returns the values of the varied keys at each sweep point."""
    points = [{}]
    for keys, rows in ({} if "sweep={}" in system.hunt else setting(system, "sweep", "vary", default={})).items():
        values = [dict(zip(keys.split("+"), row if "+" in keys else [row])) for row in rows]
        points = [point | each for point in points for each in values]
    return points


def nemesis_settings(system, point):
    """Returns the settings that add a random nemesis, with the actions of the hunt, to a sweep point."""
    duration = setting(system, "duration")
    seconds = float(duration.removesuffix("ms")) / 1000 if duration.endswith("ms") else float(duration[:-1])
    scale = seconds / NEMESIS_SECONDS

    def times(*milliseconds):
        return [f"{max(1, round(each * scale))}ms" for each in milliseconds]

    branches = [{**fault, "for": "..".join(times(least, most))} for fault, least, most in NEMESIS]
    if setting(system, "network", "transport") == "datagram":
        branches[-1]["link"] = {"from": "all", "to": "all", **DATAGRAM_FAULTS}
    if point.get("cluster.nodes", setting(system, "cluster", "nodes")) == 1:
        branches[:3] = [branches[2] | {"partition": {"from": "random", "to": "clients"}}]
    excluded = point.get("hunt", {}).get("without", setting(system, "hunt", "without", default=[]))
    has_leader = setting(system, "cluster", "server", "leader") or "consensus" in str(setting(system, "expect"))
    branches = [
        each for each in branches if not each.keys() & excluded and (has_leader or "leader" not in str(each))
    ]
    faults = [{"every": "..".join(times(100, 1000)), "between": times(1000, 28_000), "one_of": branches}]
    if actions := point.get("hunt", {}).get("actions", setting(system, "hunt", "actions")):
        timed = [{"for": times(2000)[0], **action} for action in actions]
        faults.append({"every": "..".join(times(500, 3000)), "between": times(1000, 26_000), "one_of": timed})
    values = {"faults": faults, "duration": times(30_000)[0], "sweep": {}} | point
    return [f"{key}={json.dumps(value)}" for key, value in values.items()]


def varied_settings(system, generator):
    """Draws the settings in `hunt.vary`. Ranges are sampled log-uniformly, as in a hunt."""
    for key, values in setting(system, "hunt", "vary", default={}).items():
        if isinstance(values, list):
            yield f"{key}={generator.choice(values)}"
        else:
            low, high = (math.log(int(bound)) for bound in values.split(".."))
            yield f"{key}={round(math.exp(generator.uniform(low, high)))}"


def nemesis_runs(system, seed):
    """Yields the point, verdict, CPU seconds, failure text and number of faults of each run under the nemesis."""
    generator = random.Random(seed)
    query = "SELECT verdict, cpu_ns / 1e9, sentence, (SELECT sum(occurrences) FROM faults) FROM runs"
    for point, values in itertools.cycle(enumerate(sweep_points(system))):
        settings, number = nemesis_settings(system, values), generator.randrange(10**9)
        sweep = command("sweep", *system.hunt, *arguments.settings, *settings, *varied_settings(system, generator))
        with tempfile.TemporaryDirectory() as out:
            options = [f"--seeds={number}..{number}", "--jobs=1", "--no-report", f"--out={out}"]
            start = time.monotonic()
            done = subprocess.run(sweep + options, capture_output=True, text=True)
            assert done.returncode in (0, 1, 2, LOST_RUN_CODE), done.stdout + done.stderr
            with contextlib.closing(sqlite3.connect(f"{out}/results.sqlite")) as database:
                [(verdict, seconds, sentence, count)] = database.execute(query)
        if done.returncode == LOST_RUN_CODE:
            seconds, count = time.monotonic() - start, 0
        # The patterns of some bugs name faults, which a hunt writes without quotes.
        yield point, verdict, seconds, f"{sentence} " + settings[0].replace('"', ""), count


def hunt_runs(system, mode, seed):
    """Yields the same for a hunt. Its own CPU time, and that of its baseline run, is added to that of the runs."""
    store, count, overhead = hunt_directory(system, mode, seed) / "results.sqlite", 0, 0
    options = ["--for=24h", "--no-report", "--fresh"]
    store.unlink(missing_ok=True)
    with subprocess.Popen(
        hunt_command(system, mode, seed) + options, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as process:
        try:
            while True:
                time.sleep(0.2)
                assert process.poll() is None, f"the hunt in {system.name} exited with {process.returncode}"
                for point, verdict, cpu_ns, sentence, record in stored_runs(store, count):
                    count += 1
                    earlier, overhead = overhead, cpu_seconds(process)
                    text = failure_text(sentence, record) if verdict == "violation" else ""
                    faults = sum(each["injected"] for each in json.loads(record)["faults"])
                    yield point, verdict, cpu_ns / 1e9 + overhead - earlier, text, faults
        finally:
            process.send_signal(signal.SIGINT)


def search(system, mode, seed):
    """Searches until it has found all bugs or is out of time. Returns its CPU time, faults and failures."""
    path = hunt_directory(system, mode, seed).with_name(f"{system.name}-{mode}-{seed}.json")
    if path.exists():
        return json.loads(path.read_text())
    # Without this check, PATH would fall back to Debian's version, which does not have the bugs.
    for directory in re.findall(r"/opt/[^/]+", " ".join(system.hunt)):
        assert os.path.isdir(directory), f"{directory} is missing; install Benchmarks/scoreboards/bugs/*.yaml"
    state = {"seconds": 0, "faults": 0, "failures": []}
    runs = nemesis_runs(system, seed) if mode == "nemesis" else hunt_runs(system, mode, seed)
    with contextlib.closing(runs):
        for point, verdict, seconds, text, faults in runs:
            state["seconds"] += seconds
            state["faults"] += faults
            if verdict == "violation":
                state["failures"].append([state["seconds"], point, text])
            if state["seconds"] >= arguments.seconds or all(first(bug, state) < math.inf for bug in system.bugs):
                break
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(state))
    return state


def first(bug, state):
    """Returns the CPU seconds until a search first found the bug, or infinity."""
    matches = (
        seconds
        for seconds, point, text in state["failures"]
        if seconds <= arguments.seconds and point in bug.points and re.search(bug.failure, text)
    )
    return next(matches, math.inf)


def cell(times):
    """Formats the median and the range. For five seeds, the range is a 94 % confidence interval of the median."""
    low, median, high = (
        f"{each:.0f}" if each < math.inf else "–" for each in (min(times), statistics.median(times), max(times))
    )
    found = sum(each < math.inf for each in times)
    return median if len(times) == 1 or not found else f"{median} ({low} to {high}; {found} of {len(times)})"


def wilson_interval(successes, trials, z=1.96):
    center = (successes + z * z / 2) / (trials + z * z)
    margin = z * math.sqrt(successes * (trials - successes) / trials + z * z / 4) / (trials + z * z)
    return center - margin, center + margin


def print_totals(mode, times, states):
    """Prints a summary. `times` has a list for each bug, with an element for each seed."""
    found, trials = sum(each < math.inf for bug in times for each in bug), sum(map(len, times))
    low, high = wilson_interval(found, trials)
    medians = [statistics.median(bug) for bug in times]
    mean = statistics.geometric_mean(min(each, arguments.seconds) for each in medians)
    rate = sum(state["faults"] for state in states) / sum(state["seconds"] for state in states)
    print(
        f"\n{mode}: {sum(each < math.inf for each in medians)} of {len(times)} bugs with the median seed, and"
        f" {sum(min(bug) < math.inf for bug in times)} with any. {found} of {trials} attempts succeeded"
        f" ({low:.0%} to {high:.0%}). The geometric mean of the medians is {mean:.1f} s, if a miss counts as the"
        f" limit. {rate:.1f} faults per CPU second."
    )


def print_hunts(pool, systems):
    systems = [system._replace(bugs=[bug for bug in system.bugs if bug.points]) for system in systems]
    seeds = range(1, arguments.hunts + 1)
    jobs = {
        (system.name, mode): [pool.submit(search, system, mode, seed) for seed in seeds]
        for system in systems
        for mode in arguments.modes
        if system.bugs
    }
    times = {mode: [] for mode in arguments.modes}
    print(f"| bug | {' | '.join(arguments.modes)} | control |\n|---|{'---|' * len(arguments.modes)}---|")
    for system in systems:
        for bug in system.bugs:
            states = {mode: [job.result() for job in jobs[system.name, mode]] for mode in arguments.modes}
            for mode in arguments.modes:
                times[mode].append([first(bug, state) for state in states[mode]])
            remark = confirmation(system, "hunt", bug, states.get("hunt", [])) + " (review)" * bug.needs_review
            cells = " | ".join(cell(times[mode][-1]) for mode in arguments.modes)
            print(f"| {bug.name} | {cells} | {remark} |", flush=True)
    for mode in arguments.modes:
        states = [job.result() for (_, own), group in jobs.items() for job in group if own == mode]
        print_totals(mode, times[mode], states)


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
    parser.add_argument("--seconds", type=float, default=300, help="CPU time limit per hunt")
    parser.add_argument("--hunts", type=int, default=5, help="number of hunts per system and mode")
    parser.add_argument("--modes", nargs="+", choices=MODES, default=MODES[:2])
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
