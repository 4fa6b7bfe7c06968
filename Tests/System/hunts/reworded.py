#!/usr/bin/env python3
"""Checks that no finding ID depends on the wording of a message.

    Tests/System/hunts/reworded.py .build/debug/faultline SCENARIO...

Copies the executable, and scrambles each sentence that the checks can write. Both executables then run each failing
scenario, and must give it the same ID with another sentence.
"""

import codecs
import pathlib
import re
import shutil
import sqlite3
import subprocess
import sys
import tempfile

SOURCES = pathlib.Path(__file__).resolve().parents[3] / "Sources"
# The directories whose code describes failures.
CHECKS = ["Checking", "Programs", "Host/Machine", "Host/Processes", "Simulation/Histories", "Simulation/Workloads"]
INTERPOLATION = r"\\\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)"
LITERAL = re.compile(rf'(?<!#)"((?:{INTERPOLATION}|[^"\\\n])*)"')
# Commands, protocol texts and patterns have capitals or other punctuation.
PROSE = re.compile(r"[A-Z]?[a-z ,;:.'`“”()]*[a-z] [a-z][a-z ,;:.'`“”()]*")
# The parts of other programs' output that Faultline looks for.
FOREIGN = {"timed out", "runtime error", "not yet valid"}
FOREIGN |= {"has been compacted", "no leader", "too many requests", "future revision", "lease not found"}


def phrases():
    for path in (path for directory in CHECKS for path in (SOURCES / directory).rglob("*.swift")):
        for literal in LITERAL.findall(path.read_text()):
            yield from (part for part in re.split(INTERPOLATION, literal) if PROSE.fullmatch(part))


def reword(program, copy):
    """Writes a copy of the executable in which the phrases have other letters. Returns their number."""
    wanted = {phrase.encode() for phrase in set(phrases()) - FOREIGN}
    strings = pathlib.Path(program).read_bytes().split(b"\0")
    scrambled = [codecs.encode(text.decode(), "rot13").encode() if text in wanted else text for text in strings]
    copy.write_bytes(b"\0".join(scrambled))
    shutil.copymode(program, copy)
    return len(wanted.intersection(strings))


def failures(program, scenario):
    """Returns the ID and the sentence of each of the scenario's first seeds that fails."""
    with tempfile.TemporaryDirectory() as out:
        sweep = [program, "sweep", scenario, "--seeds", "1..2", "--no-report", "--quiet", "--out", out]
        subprocess.run(sweep, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False)
        query = "SELECT fingerprint, sentence FROM runs WHERE verdict = 'violation' ORDER BY point, seed"
        return sqlite3.connect(f"{out}/results.sqlite").execute(query).fetchall()


def main():
    program, *scenarios = sys.argv[1:]
    changed_ids = changed_sentences = 0
    with tempfile.TemporaryDirectory() as directory:
        copy = pathlib.Path(directory, "faultline")
        print(reword(program, copy), "phrases reworded")
        for scenario in scenarios:
            before, after = failures(program, scenario), failures(copy, scenario)
            ids = [[identifier for identifier, _ in rows] for rows in (before, after)]
            changed_ids += ids[0] != ids[1]
            changed_sentences += before != after
            print(scenario, *ids[0], *(["CHANGED to", *ids[1]] if ids[0] != ids[1] else []))
    print(f"{changed_sentences} scenarios have other sentences, and {changed_ids} have other IDs")
    sys.exit(changed_ids > 0 or changed_sentences == 0)


if __name__ == "__main__":
    main()
