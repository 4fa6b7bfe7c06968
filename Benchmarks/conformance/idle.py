"""Runs servers without clients or faults, natively and in the simulator, and compares the warnings they log.

Exits with 1 if a simulated server exits, or logs a warning that is neither logged natively nor in KNOWN. The native
servers run concurrently in real time, in namespaces that require root.
"""

import argparse
import concurrent.futures
import datetime
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

from ruamel.yaml import YAML

# Redis, MongoDB, etcd and NATS abbreviate their log levels.
WARNING = re.compile(
    r'(?i:warn|error|fatal|critical|alert|panic|failed|cannot|timeout \(|unable)|\d # |"s":"[WEF]"| [WEC] \| |\[(WRN|ERR|FTL)\]'
)
# MongoDB also uses words such as "failed" at the informational level.
INFORMATION = re.compile(r'"s":"I"(?!.*startupWarnings)')
# Patterns for warnings that only hosted servers log, with the reason.
KNOWN = {
    "io_uring_queue_init|create_uring": "a node rejects io_uring",
    "(?i)ethtool": "eth0 does not support ethtool",
    "XFS filesystem": "a node's disk is ext4, and the native one is tmpfs",
    r"QuorumCnxManager - (Interrupted while waiting|Connection broken|Send worker leaving|Interrupting SendWorker)": (
        "two servers connect to each other, and close one connection"
    ),
    "Learner - Unexpected exception, tries=0,": "a follower connects before its leader listens, as in some native runs",
}

# A script that builds a node's root file system and starts the node. Its arguments are an empty directory next to
# the node's files, and the scenario directory.
NODE = r"""
cd "$1"; mount -t tmpfs -o mode=755 root .; cd "$1"
mkdir -p usr opt etc dev sys proc scenario data run tmp var/log var/lib var/tmp
for name in usr opt etc dev sys; do mount --rbind "/$name" "$name"; done
for name in bin sbin lib lib64; do ln -s "usr/$name" "$name"; done
for name in hosts passwd group resolv.conf; do mount --bind "../$name" "etc/$name"; done
ln -s /run var/run; mount -t proc proc proc; mount -t tmpfs shm dev/shm; mount --bind -o ro "$2" scenario
cp -r ../data .; chown -R 1000:1000 data run tmp var; chmod 700 data
hostname "$(basename "$(dirname "$1")")"
capabilities=+net_admin,+net_raw,+net_bind_service
exec chroot . setpriv --reuid 1000 --regid 1000 --clear-groups --inh-caps $capabilities --ambient-caps $capabilities sh -c "$(cat ../start)"
"""


def command_line(command):
    return command if isinstance(command, str) else shlex.join(command)


def role_of(node):
    return node.rstrip("0123456789")


def servers_of(cluster):
    """Returns the server settings of each node, keyed by node name."""
    own = {}
    for role, settings in cluster.get("roles", {}).items():
        names = (
            [f"{role}{index + 1}" for index in range(settings["count"])] if settings.get("count", 1) > 1 else [role]
        )
        own |= {name: settings.get("server", {}) for name in names}
    given = cluster.get("nodes", 0)
    for node in given if isinstance(given, list) else [f"n{index + 1}" for index in range(given)]:
        own |= {node: {}} if isinstance(node, str) else {node["name"]: node.get("server", {})}
    common = {key: value for key, value in cluster["server"].items() if key != "init"}
    servers = {name: common | settings for name, settings in own.items()}
    first = next(iter(servers.values()))
    first |= {key: value for key, value in cluster["server"].items() if key == "init"}
    return servers


def start_time(server, servers):
    """Returns a server's start delay. Native runs have no readiness probes, so each dependency gets 30 seconds."""
    return max(
        (
            30 + start_time(other, servers)
            for name, other in servers.items()
            if role_of(name) in server.get("after", [])
        ),
        default=0,
    )


def prepare_node(directory, node, server, addresses):
    def listed(match):
        group, form, separator = match[1], match[2], match[3] or ","
        roles = {"peers": role_of(node), "others": role_of(node)}
        names = [name for name in addresses if group == "nodes" or role_of(name) == roles.get(group, group)]
        entries = (
            form.replace("%name", name)
            .replace("%ip", addresses[name])
            .replace("%number", str(list(addresses).index(name) + 1))
            for name in names
            if (group, name) != ("others", node)
        )
        return separator.replace("\\n", "\n").join(entries)

    def expand(text):
        text = re.sub(r"\$\{(\w+)\|([^|}]*)(?:\|([^}]*))?\}", listed, text)
        values = {"name": node, "ip": addresses[node], "number": list(addresses).index(node) + 1}
        values |= {f"{name}.ip": ip for name, ip in addresses.items()}
        return re.sub(r"\$\{([\w.]+)\}", lambda match: str(values.get(match[1], match[0])), text)

    variables = {
        "PATH": "/usr/sbin:/usr/bin",
        "HOME": "/data",
        "USER": "faultline",
        "LANG": "C.UTF-8",
        "TZ": "UTC",
    } | server["environment"]
    environment = ["env", "-i", *(expand(f"{name}={value}") for name, value in variables.items()), "sh", "-c"]

    def line(command):
        return shlex.join([*environment, expand(command_line(command))])

    steps = [line(server["setup"])] if "setup" in server else []
    steps += [f"({line(command)} &)" for command in server.get("processes", {}).values()]
    steps += [f"((sleep 30; {line(server['init'])}) &)"] if "init" in server else []
    steps += [line(server["command"])]
    files = {
        "start": " && ".join(["cd /data", *steps]),
        "hosts": "127.0.0.1 localhost\n" + "".join(f"{ip} {name}\n" for name, ip in addresses.items()),
        "passwd": "root:x:0:0::/root:/bin/sh\nfaultline:x:1000:1000::/data:/bin/sh\n",
        "group": "root:x:0:\nfaultline:x:1000:\n",
        "resolv.conf": "",
    }
    for name in "root", "data":
        (directory / name).mkdir(parents=True)
    for name, text in (
        files | {f"data/{name}": expand(text) for name, text in server.get("files", {}).items()}
    ).items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)


def run_natively(cluster, seconds):
    servers = servers_of(cluster)
    addresses = {name: f"10.0.0.{number}" for number, name in enumerate(servers, 1)}
    script = ["set -e; mount -t tmpfs run /run; ip link add switch up type bridge mcast_snooping 0"]
    with tempfile.TemporaryDirectory() as directory:
        for name, server in servers.items():
            prepare_node(pathlib.Path(directory, name), name, server, addresses)
            start = shlex.join(
                ["unshare", "-muipf", "sh", "-ec", NODE, "node", f"{directory}/{name}/root", server["directory"]]
            )
            script += [
                f"ip netns add {name}; ip link add v{name} up master switch type veth peer eth0 netns {name}",
                f"ip -n {name} address add {addresses[name]}/8 dev eth0; ip -n {name} link set eth0 up; ip -n {name} link set lo up",
                f"(sleep {start_time(server, servers)}; ip netns exec {name} {start}) &",
            ]
        # All processes are killed when the init process of their PID namespace exits.
        arguments = ["unshare", "-nmpf", "--kill-child", "sh", "-c", "\n".join([*script, f"sleep {seconds}"])]
        with open(f"{directory}/output", "a+", errors="replace") as output:
            subprocess.run(arguments, stdin=subprocess.DEVNULL, stdout=output, stderr=output, check=True)
            output.seek(0)
            return output.read().splitlines()


def run_hosted(cluster, options):
    scenario = {
        "faultline": 1,
        "name": "idle",
        "duration": f"{options.seconds}s",
        "clocks": {"start": str(datetime.date.today())},
        "cluster": cluster,
        "expect": ["safety"],
    }
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory, "idle.yaml").write_text(json.dumps(scenario))
        arguments = [
            options.program,
            "run",
            "idle.yaml",
            "--no-report",
            "--no-trace",
            "--no-metrics",
            "--out",
            "out",
        ]
        done = subprocess.run(arguments, cwd=directory, capture_output=True, text=True)
        if done.returncode:
            return [f"error: Faultline exited with {done.returncode}: {done.stdout}"]
        # There is no output.log if the servers print nothing.
        lines = "".join(
            log.read_text(errors="replace") for log in pathlib.Path(directory).glob("out/*/*/output.log")
        ).splitlines()
        return [re.sub(r"^\S+ \S+ . ?", "", line) for line in lines]


def warnings(lines):
    """Returns one line per kind of warning. Grouping ignores words with digits or without lowercase letters."""
    return {
        " ".join(re.findall(r"\b[A-Z]?[a-z]{4,}\b", line)): line
        for line in lines
        if WARNING.search(line) and not INFORMATION.search(line)
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("scenarios", nargs="+")
    parser.add_argument("--seconds", type=int, default=600)
    options = parser.parse_args()

    def resolved(path):
        return subprocess.check_output([options.program, "validate", "--show", path], text=True)

    clusters = {path: YAML(typ="safe").load(resolved(path))["cluster"] for path in options.scenarios}
    with concurrent.futures.ThreadPoolExecutor(len(clusters)) as pool:
        native = {path: pool.submit(run_natively, cluster, options.seconds) for path, cluster in clusters.items()}
        hosted = {path: run_hosted(cluster, options) for path, cluster in clusters.items()}
    unknown = 0
    for path, lines in hosted.items():
        found, expected = warnings(lines), warnings(native[path].result())
        if native[path].result() and not lines:
            unknown += 1
            print(f"✗ {path}: found no output; expected some, as in the native run")
        print(f"{path}: {len(found)} kinds of warnings hosted, {len(expected)} natively")
        for line in (line for kind, line in found.items() if kind not in expected):
            reason = next((reason for pattern, reason in KNOWN.items() if re.search(pattern, line)), None)
            unknown += reason is None
            print(f"  {'known: ' + reason if reason else '✗'} {line[:300]}")
    sys.exit(1 if unknown else 0)


main()
