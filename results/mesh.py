#!/usr/bin/env python3
"""Prints the tables of results/mesh.md: results/mesh.py PROGRAM FOLDER. A second call continues the runs in FOLDER."""
import subprocess
import sys

program, folder = sys.argv[1:]
experiments, healing = "scenarios/mesh/experiments", "cluster.mesh.healing"
# Long routes and many hellos would make the largest mesh take hours.
sizes = {10: (20, []), 100: (6, []), 1000: (6, ["cluster.mesh.topology={small_world: {shortcuts: 1}}", "cluster.mesh.hello=1s"])}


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


def show(*rows):
    print("\n".join("| " + " | ".join(row) + " |" for row in [rows[0], ["---"] * len(rows[0]), *rows[1:]]), end="\n\n", flush=True)


print("### Control charts\n")
run("sweep", experiments, "--seeds", "1..5", "--no-report", "--out", f"{folder}/charts",
    settings=[f"{healing}.policy=none", f"sweep.vary={{{healing}.detector: [threshold, ewma, cusum]}}"])
rows = table(f"{folder}/charts", "diagnosis_time,false_alarms")
show(["fault", *(f"{name}: {what}" for name in ("threshold", "ewma", "cusum") for what in ("time", "false alarms"))],
     *([rows[i][0], *(cell for row in rows[i : i + 3] for cell in row[-2:])] for i in range(0, len(rows), 3)))

print("### Failure detectors\n")
detectors = {
    "SWIM": "{}",
    "Lifeguard": "{suspicion: 4, suspicion_formula: memberlist, local_health: 8}",
    "φ accrual": "{phi: 8}",
}
rows = []
for name, mesh in detectors.items():
    out = f"{folder}/{len(rows)}"
    run("sweep", "scenarios/mesh/lifeguard.yaml", "--seeds", "1..20", "--no-report", "--out", out,
        settings=[f"cluster.mesh={mesh[:-1]}{', ' * (mesh != '{}')}topology: {{small_world: {{shortcuts: 1}}}}}}", "sweep.vary={network.loss: [0%, 20%]}"])
    rows += [[name, loss, *row[-3:]] for loss, row in zip(["0 %", "20 %"], table(out, "detection_time,false_deaths,false_deaths_at_healthy"))]
show(["detector", "loss", "detection time", "false deaths", "those at healthy observers"], *rows)

for nodes, (seeds, more) in sizes.items():
    print(f"### {nodes:,} nodes, {seeds} seeds\n")
    columns = []
    for policy, other in [("what_if", "rules"), ("experience", "none")]:
        out = f"{folder}/{nodes}-{policy}"
        paired = run("pair", experiments, "--without", f"{healing}.policy={other}", "--seeds", f"1..{seeds}", "--out", out,
                     settings=[f"{healing}.policy={policy}", f"sweep.vary={{cluster.nodes: [{nodes}]}}", *more])
        columns += [table(f"{out}/{side}", "availability") for side in ("with", "without")]
        if policy == "what_if":
            differences = [[cell.strip() for cell in line.split("|")[-3:-1]] for line in paired.splitlines() if line.startswith("| heal")]
    what_if, rules, experience, none = columns
    show(["fault", "none", "rules", "experience", "what_if", "what_if − rules", "p"],
         *([a[0], a[-1], b[-1], c[-1], d[-1], *difference] for a, b, c, d, difference in zip(none, rules, experience, what_if, differences)))
