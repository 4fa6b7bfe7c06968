"""Measures the Gymnasium environment's steps per second, including resets. Usage: speed.py SCENARIO"""

import statistics
import sys
import time

from faultline_gym import MeshEnv

rates = []
with MeshEnv(sys.argv[1]) as env:
    for seed in range(1, 10):
        start = time.perf_counter()
        steps = 0
        is_over = False
        env.reset(seed=seed)
        while not is_over:
            _, _, _, is_over, _ = env.step(0)
            steps += 1
        rates.append(steps / (time.perf_counter() - start))
print(
    f"{statistics.median(rates):,.0f} steps per second (median of {len(rates)} episodes; {min(rates):,.0f} to {max(rates):,.0f})"
)
