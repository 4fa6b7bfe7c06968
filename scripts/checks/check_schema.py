#!/usr/bin/env python3
"""Validates scenarios with the published JSON Schema, as an editor does.

    faultline schema > schema.json; check_schema.py schema.json FILE ...

Exit 0: the schema is one, all its references lead somewhere, and every file is accepted. 1: something does not hold, with the
file and the place. If a Python package is missing, the exit code is 69.
"""
import json
import sys

try:
    from jsonschema import Draft202012Validator
    from ruamel.yaml import YAML
except ImportError as missing:
    print(f"check_schema needs the Python packages jsonschema and ruamel.yaml ({missing})", file=sys.stderr)
    sys.exit(69)

with open(sys.argv[1]) as file:
    schema = json.load(file)
Draft202012Validator.check_schema(schema)
validator = Draft202012Validator(schema)
reader = YAML(typ="safe")
# In the older version `off` is no text but a truth value.
reader.version = (1, 2)

refused = 0
for path in sys.argv[2:]:
    with open(path) as file:
        for error in validator.iter_errors(reader.load(file)):
            refused += 1
            place = ".".join(map(str, error.absolute_path)) or "the whole file"
            print(f"{path}: {place}: {error.message[:300]}")
print(f"{len(sys.argv) - 2} files, {refused} errors")
sys.exit(1 if refused or len(sys.argv) < 3 else 0)
