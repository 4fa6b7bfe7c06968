#!/usr/bin/env python3
"""Validates scenarios against the JSON Schema, as an editor would.

    faultline schema > schema.json; check_schema.py schema.json FILE ...

Exit codes: 0 the schema and all files are valid, 1 validation failed, 69 a Python package is missing.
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
# YAML 1.1 would parse `off` as a Boolean instead of a string.
reader.version = (1, 2)

errors = 0
for path in sys.argv[2:]:
    with open(path) as file:
        for error in validator.iter_errors(reader.load(file)):
            errors += 1
            location = ".".join(map(str, error.absolute_path)) or "the whole file"
            print(f"{path}: {location}: {error.message[:300]}")
print(f"{len(sys.argv) - 2} files, {errors} errors")
sys.exit(1 if errors or len(sys.argv) < 3 else 0)
