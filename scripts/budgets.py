#!/usr/bin/env python3
"""Fails if the project exceeds a ceiling in .ci/budgets.toml, or if no scenario or test sets some scenario key.

Only files that Git tracks are counted. scripts/scenario_keys.py says when a key counts as set.
"""

import argparse
import json
import pathlib
import re
import subprocess
import sys

import tomllib
from scenario_keys import unset_keys

ROOT = pathlib.Path(__file__).resolve().parents[1]
CEILINGS = pathlib.Path(".ci/budgets.toml")
# A test keeps the key tables of all pages equal to the output of `faultline schema --tables`.
KEY_REFERENCE = pathlib.Path("docs/reference/scenarios.md")
KEY_TABLE = re.compile(r"<!-- keys of [\w.]+ -->\n.*\n.*\n((?:\|.*\n)*)")


def text_files(root):
    """Returns the contents of the tracked text files, by relative path."""
    names = subprocess.check_output(["git", "ls-files", "-z"], cwd=root, text=True).split("\0")
    contents = {pathlib.Path(name): (root / name).read_bytes() for name in names if (root / name).is_file()}
    return {path: data.decode(errors="replace") for path, data in contents.items() if b"\0" not in data}


def measure(files):
    def words(directory):
        pages = [text for path, text in files.items() if path.parts[0] == directory and path.suffix == ".md"]
        return sum(len(page.split()) for page in pages)

    keys = {path: sum(rows.count("\n") for rows in KEY_TABLE.findall(text)) for path, text in files.items()}
    return {
        "source_lines": sum(text.count("\n") for path, text in files.items() if path.parts[0] == "Sources"),
        "scenario_keys": keys.pop(KEY_REFERENCE),
        "other_keys": sum(count for path, count in keys.items() if path.parts[0] == "docs"),
        "docs_words": words("docs"),
        "results_words": words("results"),
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=pathlib.Path, help="the faultline executable")
    parser.add_argument("--root", type=pathlib.Path, default=ROOT, help="the repository to check")
    arguments = parser.parse_args()
    files = text_files(arguments.root)
    ceilings = tomllib.loads(files[CEILINGS])
    has_passed = True
    for name, count in measure(files).items():
        is_within = count <= ceilings[name]
        print(f"{'✓' if is_within else '✗'} {name}: {count:,} of at most {ceilings[name]:,}")
        has_passed &= is_within
    schema = json.loads(subprocess.check_output([arguments.program.resolve(), "schema"]))
    unset = unset_keys(schema, files)
    for key in unset:
        print(f"✗ no scenario or test sets {key}; remove the key, or test its effect")
    if not unset:
        print("✓ every key is set by a scenario or a test")
    sys.exit(0 if has_passed and not unset else 1)


if __name__ == "__main__":
    main()
