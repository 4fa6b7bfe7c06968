"""Tests the built-in clients against real servers. Usage: check_clients.py FAULTLINE [--all-workloads] CLIENT...

Each client must pass its scenario in scenarios/servers/workloads, and distinguish failed from unknown outcomes
during connection resets and server crashes. With --all-workloads, it must also pass every workload that it
supports.
"""

import concurrent.futures
import json
import pathlib
import subprocess
import sys
import tempfile

FAULTLINE = sys.argv[1]
SCENARIOS = pathlib.Path(__file__).resolve().parents[3] / "scenarios/servers/workloads"
MODELS = {
    "list-append": "strict_serializable",
    "rw-register": "strict_serializable",
    "lin-kv": "linearizable",
    "counter": "linearizable",
}
WORKLOADS = [*MODELS, "long-fork", "bank", "set-full", "unique-ids", "queue", "kafka", "lock", "fenced-lock"]
OUTCOME_SEEDS = range(1, 6)


def run(client, **settings):
    """Returns the exit code, the summary and the history."""
    with tempfile.TemporaryDirectory() as out:
        command = [
            FAULTLINE,
            "run",
            SCENARIOS / f"{client}.yaml",
            "--format",
            "json",
            "--out",
            out,
            "--no-report",
            "--no-gzip",
        ]
        done = subprocess.run(
            command + [f"--set={key}={value}" for key, value in settings.items()], capture_output=True, text=True
        )
        history = [json.loads(line) for path in pathlib.Path(out).glob("*/*/history.jsonl") for line in path.open()]
    return (
        done.returncode,
        json.loads(done.stdout) if done.stdout else {"expectations": [], "error": done.stderr},
        history,
    )


def problems(status, summary):
    details = [each["detail"] for each in summary["expectations"] if each["verdict"] != "held"]
    return "" if status == 0 else f"exit code {status}: {details or summary.get('error')}"


def own_scenario(client):
    return problems(*run(client)[:2])


def outcomes(client):
    """Tries one seed after another, because not every run reads a write whose outcome is unknown."""
    results = (outcomes_with_seed(client, seed) for seed in OUTCOME_SEEDS)
    return next(
        (result for result in results if result is not None),
        "inconclusive: expected a failed write, and a write with an unknown outcome that took effect",
    )


def outcomes_with_seed(client, seed):
    """Checks reported outcomes: a write that is reported as failed but took effect violates linearizability.

    Returns None if the run passes without both kinds of outcome.
    """
    faults = [
        "{at: 1s, for: 5s, link: {from: [n1, n2, n3], to: clients, loss: 10%}}",
        "{at: 7s, for: 1500ms, crash: [n1, n2, n3]}",
    ]
    if "nodes: 1" in (SCENARIOS / f"{client}.yaml").read_text():
        faults = [fault.replace("[n1, n2, n3]", "n1") for fault in faults]
    workload = "{type: register, keys: 8, clients: 3, think: 20ms}"
    status, summary, history = run(
        client,
        seed=seed,
        duration="20s",
        workload=workload,
        faults=f"[{', '.join(faults)}]",
        expect="[safety, linearizable]",
    )
    written = {
        event["operation"]: event["value"]
        for event in history
        if event["type"] == "invoke" and event["op"] == "put"
    }
    read = {event["value"] for event in history if event["type"] == "ok" and event["op"] == "get"}
    ends = [
        (event["type"], written[event["operation"]] in read) for event in history if event["operation"] in written
    ]
    if ("info", True) not in ends or ("fail", False) not in ends:
        return problems(status, summary) or None
    return problems(status, summary)


def workload(client, name):
    # MongoDB's transactions work on snapshots, which allow write skew.
    model = MODELS.get(name, "safety").replace(
        "strict_serializable", "snapshot_isolation" if client == "mongodb" else "strict_serializable"
    )
    plan = f"{{type: {name}, clients: 3, think: 20ms, timeout: 2s, stop: 3s}}"
    expect = "[safety]" if model == "safety" else f"[safety, {model}]"
    status, summary, _ = run(client, duration="20s", workload=plan, faults="[]", expect=expect)
    return None if "does not support these operations" in summary.get("error", "") else problems(status, summary)


tests = []
for client in [name for name in sys.argv[2:] if not name.startswith("--")]:
    tests += [(own_scenario, client), (outcomes, client)]
    tests += [(workload, client, name) for name in WORKLOADS if "--all-workloads" in sys.argv]
with concurrent.futures.ThreadPoolExecutor(2) as pool:
    wrong = 0
    for test, problem in zip(tests, pool.map(lambda test: test[0](*test[1:]), tests)):
        if problem is not None:
            print(*test[1:], f"({test[0].__name__}):", problem or "passed", flush=True)
        wrong += bool(problem)
sys.exit(1 if wrong else 0)
