"""Learns a policy for recurring incidents by direct policy search, and runs the learned policy.

    python3 python/examples/learner.py train scenarios/mesh/suite/recurring.yaml table.json
    ./faultline score scenarios/mesh/suite/recurring.yaml --replaces loop \\
        --command "python3 python/examples/learner.py play table.json"

The policy is a table that maps a few states to actions, and initially does nothing. The search changes one entry at
a time, and keeps changes that increase the return. All candidates are evaluated on the same seeds.
"""

import json
import sys

from faultline_gym import ACTIONS, FEATURES, MeshEnv, features, response

# Training seeds must differ from those of `faultline score`, which start at 1.
TRAINING_SEEDS = (1001,)
CHOICES = ("nothing", "restart", "failover", "release", "throttle")
SYMPTOMS = ("foreign_cpu", "out_of_service")


def state(observation):
    """Returns the symptoms that are present, such as 'foreign_cpu out_of_service'."""
    return " ".join(name for name in SYMPTOMS if observation[FEATURES.index(name)] > 0.5)


def choose(table, observation):
    return ACTIONS.index(table.get(state(observation), "nothing"))


def evaluate(env, table, seen_states):
    """Returns the total reward over all training seeds."""
    total = 0
    for seed in TRAINING_SEEDS:
        observation, _ = env.reset(seed=seed)
        is_over = False
        while not is_over:
            seen_states.add(state(observation))
            observation, reward, _, is_over, _ = env.step(choose(table, observation))
            total += reward
    return total


def train(env):
    table, states = {}, set()
    best = evaluate(env, table, states)
    while True:
        tables = [
            table | {name: action}
            for name in sorted(states)
            for action in CHOICES
            if action != table.get(name, "nothing")
        ]
        returns = [evaluate(env, each, states) for each in tables]
        if max(returns) <= best:
            return table
        best = max(returns)
        table = tables[returns.index(best)]
        print(f"return {best:.0f} with {table}", file=sys.stderr)


match sys.argv[1:]:
    case ["train", scenario, path]:
        with MeshEnv(scenario) as env:
            table = train(env)
        with open(path, "w") as file:
            json.dump(table, file)
    case ["play", path]:
        with open(path) as file:
            table = json.load(file)
        for text in sys.stdin:
            line = json.loads(text)
            print(json.dumps(response(line, choose(table, features(line)))), flush=True)
    case _:
        sys.exit("usage: learner.py train SCENARIO TABLE | play TABLE")
