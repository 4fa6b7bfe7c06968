#!/usr/bin/env python3
"""scoreboard.py FAULTLINE [BUG...]: prints the table of results/bugs.md, or the rows of some bugs.

Each bug gets five hunts on one core, which end at their first failure or after a minute. Its control gets one. The exit code is 1 if
a control fails, or if a hunt fails in another way than the bug does.
"""

import concurrent.futures
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile

FAULTLINE, FOLDER = sys.argv[1], pathlib.Path(__file__).parents[1]
HUNTS, SECONDS = 5, 60
OPTIONS = "cluster.server.client.options"
# The name, the report, the scenario with its settings, a pattern for the failure, and the settings of the control.
BUGS = [
    ("redis-sentinel", "https://aphyr.com/posts/283-jepsen-redis", ["redis-steady"], "linearizable", None),
    ("nats-7564", "https://github.com/nats-io/nats-server/issues/7564", ["nats-steady"], "linearizable", None),
    ("zookeeper-empty-snapshot", "https://github.com/dsrhaslab/lazyfs", ["workloads/zookeeper", "disks.filesystem=posix"], "lost|process-runs", None),
    ("etcd-18089", "https://github.com/etcd-io/etcd/issues/18089", ["workloads/etcd-watch"], "no-event-is-missed", None),
    ("etcd-11456", "https://github.com/etcd-io/etcd/issues/11456", ["workloads/etcd-lock"], "one-holder", ["workload.type=fenced-lock"]),
    ("postgres-12", "https://jepsen.io/analyses/postgresql-12.3", ["workloads/postgres-12", "hunt.without=[power]"], "G2-item",
     ["cluster.server.environment.PATH=/usr/lib/postgresql/15/bin:/usr/bin:/bin"]),
    ("mariadb-lost-update", "https://jepsen.io/analyses/mysql-8.0.34",
     ["workloads/mariadb", f"{OPTIONS}.isolation=repeatable read", "expect=[{without: lost-update}]"], "lost-update", [f"{OPTIONS}.isolation=serializable"]),
]


def hunt(seed, scenario, *settings):
    """Returns the CPU seconds until the first failure, or None, and the output."""
    with tempfile.TemporaryDirectory() as out:
        options = f"--seed {seed} --for {SECONDS}s --jobs 1 --fail-fast --shrink 1ms --out {out}".split()
        words = [FAULTLINE, "hunt", FOLDER / f"{scenario}.yaml", *options, *(f"--set={each}" for each in settings)]
        done = subprocess.run(words, capture_output=True, text=True)
    assert done.returncode in (0, 1, 2), done.stderr
    found = re.search(r"After (?:(\d+)\smin\s)?([\d.]+)\s(m?s) of CPU", done.stderr)
    return found and 60 * int(found[1] or 0) + float(found[2]) / (1000 if found[3] == "ms" else 1), done.stdout


def row(name, report, scenario, pattern, control):
    hunts = [hunt(seed, *scenario) for seed in range(1, HUNTS + 1)]
    is_right = all(re.search(f"✗.*({pattern})", text) for seconds, text in hunts if seconds)
    median = statistics.median(seconds or float("inf") for seconds, _ in hunts)
    time = f"{median:.1f} s" if median < float("inf") else f"more than {SECONDS} s"
    remark = "none"
    if control:
        seconds, text = hunt(1, *scenario, *control)
        is_right &= seconds is None
        runs = re.search(r", ([\d,]+)\srun", text)[1]
        remark = f"`{control[0].split('=')[-1]}`: " + ("FAILS" if seconds else f"nothing in {runs} runs")
    found = sum(seconds is not None for seconds, _ in hunts)
    return f"| [{name}]({report}) | `{scenario[0]}` | {found} of {HUNTS} | {time} | {remark} |" + ("" if is_right else " WRONG")


print("| bug | scenario | hunts that found it | median CPU time | control |\n|---|---|---|---|---|")
with concurrent.futures.ThreadPoolExecutor(2) as pool:
    rows = []
    for line in pool.map(lambda bug: row(*bug), [bug for bug in BUGS if bug[0] in sys.argv[2:] or not sys.argv[2:]]):
        print(line, flush=True)
        rows.append(line)
sys.exit(any(line.endswith("WRONG") for line in rows))
