"""Finds the scenario keys that no scenario or test sets.

The keys are the paths in the JSON Schema, such as `cluster.raft.heartbeat`. Lists add nothing to a path, and `*`
stands for a name that the user chooses. `ALIASES` has the places that accept the keys of another place.

A key is set if its path, or the path of a key below it, occurs in one of these ways:
- In any YAML file, as the full path. A dotted key, as in `sweep.vary`, is a full path too.
- In Swift or Python code below a directory named `Tests`, `Benchmarks` or `scripts`: in a string that is YAML or
  `PATH=VALUE`, in a Swift pair `("PATH", "VALUE")`, or in a Python dictionary. Tests assemble scenarios from parts, so
  the last two or more names of the path are enough, if no other key ends with them. `raft: {heartbeat: 20ms}` sets
  `cluster.raft.heartbeat`, but `heartbeat: 20ms` sets nothing.

Documentation, comments and the sources do not count. Nothing checks that the value is valid, or has an effect.
"""

import ast
import collections
import re
import textwrap

# PyYAML's C parser is much faster than ruamel.yaml, which the other scripts use.
import yaml

# Patterns for the start of a path, each with the path whose keys it accepts. They apply in this order.
ALIASES = {
    r"cluster\.(nodes|roles\.\*|variants\.\*)(?=\.(program|raft|server)\b)": "cluster",
    r"(faults\.one_of|hunt\.actions)(?=\.)": "faults",
    r"faults\.procedure\.do(?=\.)": "faults",
    r"cluster\.server\.healing\.(actions\.\*|custom_remediations\.\*)(?=\.)": "faults",
    r"faults\.until(?=\.)": "faults.when",
    r"(faults\.link|network\.links)(?=\.(?!from|to|kinds))": "network",
    r"(faults\.disk|disks\.hosts|cluster\.nodes\.disk)(?=\.(?!nodes|full|stall))": "disks",
    r"cluster\.server\.client\.(put|delete|cas|append|add|generate|test)(?=\.)": "cluster.server.client.get",
    r"cluster\.mesh\.keys(?=\.)": "workload.keys",
    r"cluster\.server\.healing(?=\.(interval|remediations|cooldown|\w+_timeout)$)": "cluster.raft.healing",
    r"cluster\.(mesh|server)\.healing\.policy(?=\.(?!always))": "cluster.raft.healing.policy",
}
# These describe a value, such as a distribution, and are not keys of the places that accept the value.
VALUE_DEFINITIONS = {"distribution", "selector", "hosts"}

SWIFT_INTERPOLATION = r"\\\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)"
SWIFT_MULTILINE_STRING = r'"""\n(?P<lines>.*?)"""'
SWIFT_STRING = rf'"(?P<line>(?:{SWIFT_INTERPOLATION}|\\.|[^\n])*?)"'
# Comments are matched only to skip them. `marks` are the delimiters of a raw string.
SWIFT_COMMENT_OR_STRING = re.compile(
    rf"//[^\n]*|(?P<marks>#*)(?:{SWIFT_MULTILINE_STRING}|{SWIFT_STRING})(?P=marks)", re.DOTALL
)
SWIFT_ESCAPES = {"\\n": "\n", '\\"': '"', "\\\\": "\\", "\\\n": ""}
SWIFT_SETTING = re.compile(r'\("([a-z_][\w.]*)", "')
SETTING = re.compile(r"(?:^\.?|--set[ =]'?)([a-z_][\w.+-]*)=((?:(?!'? --).)*)", re.DOTALL)
# Replaces what a test inserts into a string.
INSERTED = "INSERTED"


def schema_paths(schema, node, path=()):
    """Yields the path of each key below a node of the schema."""
    if not isinstance(node, dict):
        return
    definition = node.get("$ref", "").rpartition("/")[2]
    if definition and definition not in VALUE_DEFINITIONS:
        yield from schema_paths(schema, schema["$defs"][definition], path)
    for name, child in node.get("properties", {}).items():
        key = (*path, *name.split("."))
        yield key
        yield from schema_paths(schema, child, key)
    for child in [*node.get("anyOf", []), *node.get("oneOf", []), *node.get("allOf", []), node.get("items")]:
        yield from schema_paths(schema, child, path)
    yield from schema_paths(schema, node.get("additionalProperties"), (*path, "*"))


def canonical(path):
    """Returns the dotted name of the key at a path."""
    name = ".".join(path)
    for pattern, replacement in ALIASES.items():
        name = re.sub(f"^{pattern}", replacement, name)
    return name


def paths_of_key(key, parent):
    """Returns the paths that a key in a map can stand for."""
    paths = []
    for dotted in key.split("+"):
        names = tuple(name for name in dotted.split(".") if not name.isdigit())
        if "." in dotted and parent:
            paths.append(names)
        paths.append(parent + names)
    return paths


def node_paths(node, parent, visited):
    # An alias can refer to the node that contains it.
    if node in visited:
        return
    visited.add(node)
    if isinstance(node, yaml.SequenceNode):
        for item in node.value:
            yield from node_paths(item, parent, visited)
    elif isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            for path in paths_of_key(key.value, parent) if isinstance(key, yaml.ScalarNode) else []:
                yield path
                yield from node_paths(value, path, visited)


def yaml_paths(text):
    """Returns the paths in a string, or none if it is not YAML."""
    try:
        documents = list(yaml.compose_all(text, yaml.CSafeLoader))
    except yaml.YAMLError:
        return []
    return [path for document in documents for path in node_paths(document, (), set())]


def string_paths(string):
    """Yields the paths in a string from a test or script."""
    for path, value in SETTING.findall(string):
        yield from yaml_paths(f"{path}: {value}")
    text = textwrap.dedent(re.sub(rf"(?m)^\s*({INSERTED})+$", "", string))
    # The braces are for a part of a map, such as `nodes: 3, raft: {}`.
    if re.search(r":\s", text):
        yield from yaml_paths(text) or yaml_paths(f"{{{text.strip(', ')}}}")


def swift_paths(source):
    source = SWIFT_SETTING.sub(r'("\1=', source)
    for match in SWIFT_COMMENT_OR_STRING.finditer(source):
        string = match["lines"] or match["line"] or ""
        if not match["marks"]:
            string = re.sub(SWIFT_INTERPOLATION, INSERTED, string)
            string = re.sub(r"(?s)\\.", lambda escape: SWIFT_ESCAPES.get(escape[0], escape[0]), string)
        yield from string_paths(string)


def python_paths(node, parent=()):
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        yield from string_paths(node.value)
    elif isinstance(node, ast.JoinedStr):
        parts = [part.value if isinstance(part, ast.Constant) else INSERTED for part in node.values]
        yield from string_paths("".join(parts))
    elif isinstance(node, ast.Dict):
        for key, value in zip(node.keys, node.values):
            name = str(key.value) if isinstance(key, ast.Constant) else INSERTED
            for path in paths_of_key(name, parent):
                yield path
                yield from python_paths(value, path)
    else:
        for child in ast.iter_child_nodes(node):
            yield from python_paths(child, parent)


def file_paths(file, text):
    """Returns the paths that a file sets, and whether they may lack their beginning."""
    # Only the configuration files of other tools end in `.yml`.
    if file.suffix == ".yaml":
        return yaml_paths(text), False
    if not {"Tests", "Benchmarks", "scripts"} & set(file.parts):
        return [], False
    if file.suffix == ".swift":
        return swift_paths(text), True
    if file.suffix == ".py":
        return python_paths(ast.parse(text)), True
    return [], False


def ends_with(key, path):
    """Returns whether a path is the end of a key. It must not start at a name that the user chooses."""
    end = key[-len(path) :]
    return len(end) == len(path) and end[0] == path[0] and all(a in ("*", b) for a, b in zip(end, path))


def unset_keys(schema, files):
    """Returns the sorted names of the keys that nothing sets. `files` maps relative paths to contents."""
    keys = set(schema_paths(schema, schema))
    by_last_name = collections.defaultdict(list)
    for key in keys:
        by_last_name[key[-1]].append(key)
    found = set()
    for file, text in files.items():
        paths, is_partial = file_paths(file, text)
        found.update((path[:end], is_partial) for path in paths for end in range(1, len(path) + 1))
    unset = {canonical(key) for key in keys}
    for path, is_partial in found:
        matches = [key for key in by_last_name[path[-1]] if ends_with(key, path)]
        meant = [key for key in matches if len(key) == len(path)]
        if not meant and is_partial and len(path) > 1 and len({canonical(key) for key in matches}) == 1:
            meant = [min(matches, key=len)]
        # Setting `a.b` also sets `a`.
        unset -= {canonical(key[:end]) for key in meant for end in range(1, len(key) + 1)}
    return sorted(unset)
