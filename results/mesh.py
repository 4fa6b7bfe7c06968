#!/usr/bin/env python3
"""Prints the tables of results/mesh.md: results/mesh.py PROGRAM FOLDER [PART ...]. A second call continues the runs in FOLDER."""
import json
import shutil
import signal
import subprocess
import sys

# Ctrl-C also reaches the program, which says what it has finished. A traceback would add nothing.
signal.signal(signal.SIGINT, signal.SIG_DFL)
parts = ["detectors", "arrangements", "best", "policies"]
if len(sys.argv) < 3:
    sys.exit(f"error: found {len(sys.argv) - 1} arguments; expected at least two: results/mesh.py PROGRAM FOLDER [PART ...]")
program, folder, wanted = sys.argv[1], sys.argv[2], sys.argv[3:] or parts
for part in wanted:
    if part not in parts:
        sys.exit(f"error: found the part '{part}'; expected one of {', '.join(parts)}")
if not shutil.which(program):
    sys.exit(f"error: {program}: there is no such program; expected one such as ./faultline")
experiments, healing = "scenarios/mesh/experiments", "cluster.mesh.healing"
ten = "sweep.vary={cluster.nodes: [10]}"
# Long routes and many hellos would make the largest mesh take hours.
sizes = {10: (20, []), 100: (20, []), 1000: (10, ["cluster.mesh.topology={small_world: {shortcuts: 1}}", "cluster.mesh.hello=1s"])}


def run(*words, settings=()):
    """Exit codes up to 2 are verdicts, and a mesh without remedies is expected to fail."""
    done = subprocess.run([program, *words, *(word for each in settings for word in ("--set", each))], stdout=subprocess.PIPE, text=True)
    if done.returncode > 2:
        sys.exit(done.returncode)
    return done.stdout


def table(out, measures):
    """The cells of the table of a sweep, without its heading."""
    lines = [line for line in run("results", out, "--measures", measures).splitlines() if line.startswith("|")]
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines[2:]]


def pair(policy, other, out, seeds, settings):
    """Runs both policies on the same seeds. Returns for each fault its name, the difference in availability, and its p."""
    text = run("pair", experiments, "--without", f"{healing}.policy={other}", "--seeds", f"1..{seeds}", "--out", out,
               "--timeout", "10m", settings=[f"{healing}.policy={policy}", *settings])
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in text.splitlines() if line.startswith("| heal")]
    return [[row[0], *row[-2:]] for row in rows]


def means(out):
    """The mean availability for each fault, with all its digits."""
    points = json.loads(run("results", out, "--format", "json"))["points"]
    return {point["scenario"]: next(each for each in point["measures"] if each["measure"] == "availability")["mean"]["value"]
            for point in points}


def join(*tables):
    """For each fault of the first table, its row in each of the tables."""
    by_fault = [{row[0]: row for row in rows} for rows in tables]
    return [[rows[fault] for rows in by_fault] for fault in by_fault[0]]


def show(*rows):
    print("\n".join("| " + " | ".join(row) + " |" for row in [rows[0], ["---"] * len(rows[0]), *rows[1:]]), end="\n\n", flush=True)


def detectors():
    """A cell has the time until the diagnosis, the false alarms of a run, and its false deaths of healthy nodes."""
    mesh = "cluster.mesh"
    columns = {
        "thresholds, SWIM 15 s": [],
        "EWMA": [f"{healing}.detector=ewma"],
        "CUSUM": [f"{healing}.detector=cusum"],
        "SWIM 5 s": [f"{mesh}.suspicion=1"],
        "Lifeguard": [f"{mesh}.suspicion=4", f"{mesh}.suspicion_formula=memberlist", f"{mesh}.local_health=8"],
        "φ accrual": [f"{mesh}.phi=8"],
    }
    held = f"{mesh}={{topology: {{small_world: {{shortcuts: 1}}}}, healing: {{interval: 3s, policy: none}}}}"
    groups = [(experiments, None, [ten, f"{healing}.policy=none"])] + [
        ("scenarios/mesh/lifeguard.yaml", f"a crash and held messages, {loss} % loss", [held, f"network.loss={loss}%"]) for loss in (0, 20)]
    rows = []
    for group, (scenarios, name, settings) in enumerate(groups):
        outs = [f"{folder}/detectors-{group}-{column}" for column in range(len(columns))]
        for out, more in zip(outs, columns.values()):
            run("sweep", scenarios, "--seeds", "1..10", "--no-report", "--out", out, settings=settings + more)
        # `diagnosis_time` would mix the crash with the times in which messages are held.
        time = "detection_time" if name else "diagnosis_time"
        for cells in join(*(table(out, f"{time},false_alarms,false_deaths_of_healthy") for out in outs)):
            rows.append([name or cells[0][0], *(" / ".join([row[-3], *(cell.split(" ±")[0] for cell in row[-2:])]) for row in cells)])
    print("### Detectors\n")
    show(["fault", *columns], *rows)


def arrangements():
    """A cell has the availability, and the mean number of messages that were sent for healing."""
    names = ["node", "hierarchy", "region", "central"]
    for name in names:
        run("sweep", experiments, "--seeds", "1..20", "--no-report", "--out", f"{folder}/arrangement-{name}",
            settings=[ten, f"{healing}.arrangement={name}", f"{healing}.region_size=5"])
    tables = [table(f"{folder}/arrangement-{name}", "availability,healing_messages") for name in names]
    print("### Arrangements\n")
    show(["fault", *names],
         *([cells[0][0], *(f"{row[-2]} / {float(row[-1].split(' ±')[0].replace(',', '')):,.0f}" for row in cells)] for cells in join(*tables)))


def best():
    print("### The best that a choice can gain\n")
    remedies = ["restart", "failover", "quarantine", "throttle", "reroute", "reweight", "degrade"]
    for remedy in remedies:
        # Unlike the rules, `experience` may use each remedy that `what_if` may use. With only one of them it has nothing to choose.
        run("sweep", experiments, "--seeds", "1..20", "--no-report", "--out", f"{folder}/only-{remedy}",
            settings=[f"{healing}.policy=experience", f"{healing}.remedies=[{remedy}, release]", ten])
    at_once = pair("what_if", "rules", f"{folder}/at-once", 20, [ten, f"{healing}.simulation_time=1ms"])
    alone, with_rules = {remedy: means(f"{folder}/only-{remedy}") for remedy in remedies}, means(f"{folder}/at-once/without")
    rows = []
    for rules, difference in join(table(f"{folder}/at-once/without", "availability"), at_once):
        fault = rules[0]
        shares = {remedy: alone[remedy][fault] for remedy in remedies}
        best = max(shares, key=shares.get)
        name = best if shares[best] > min(shares.values()) else "none helps"
        gain = round(shares[best] - with_rules[fault], 3)
        gain = f"{gain:+.3f} %".replace("-", "−") if gain else "0 %"
        rows.append([fault, rules[-1], name, gain, *difference[1:]])
    show(["fault", "rules", "the best single remedy", "its mean − rules", "what_if − rules, at 1 ms", "p"], *rows)


def policies():
    for nodes, (seeds, more) in sizes.items():
        print(f"### {nodes:,} nodes, {seeds} seeds\n")
        settings, out = [f"sweep.vary={{cluster.nodes: [{nodes}]}}", *more], f"{folder}/{nodes}"
        differences = pair("what_if", "rules", f"{out}-what_if", seeds, settings)
        pair("experience", "none", f"{out}-experience", seeds, settings)
        what_if, rules, experience, none = (
            table(f"{out}-{policy}/{side}", "availability") for policy in ("what_if", "experience") for side in ("with", "without"))
        show(["fault", "none", "rules", "experience", "what_if", "what_if − rules", "p"],
             *([a[0], a[-1], b[-1], c[-1], d[-1], *difference[1:]] for a, b, c, d, difference in join(none, rules, experience, what_if, differences)))
        details = ["diagnosis_time", "heal_time", "heal_rate", "remedies", "wrong_actions", "false_alarms"]
        show(["with the rules", *(name.replace("_", " ") for name in details)],
             *([row[0], *row[-len(details):]] for row in table(f"{out}-what_if/without", ",".join(details))))


for part in wanted:
    globals()[part]()
