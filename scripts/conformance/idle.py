"""Runs the servers of scenarios without clients and faults, natively and hosted, and compares the warnings that they log.

The exit code is 1 if a hosted server ends, or logs a warning that it does not log natively and that is not in KNOWN. The native
servers run in real time, all at once, in namespaces that only root can create.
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

# The levels of Redis, MongoDB, etcd and NATS are single characters or abbreviations.
WARNING = re.compile(r'(?i:warn|error|fatal|critical|alert|panic|failed|cannot|timeout \(|unable)|\d # |"s":"[WEF]"| [WEC] \| |\[(WRN|ERR|FTL)\]')
# MongoDB has words such as "failed" in lines of this level too.
INFORMATION = re.compile(r'"s":"I"(?!.*startupWarnings)')
# Patterns for warnings that only hosted servers log, with the reason.
KNOWN = {
    "io_uring_queue_init|create_uring": "a node refuses io_uring",
    "(?i)ethtool": "eth0 does not answer ethtool",
    "XFS filesystem": "a node's disk is ext4, and the native one is tmpfs",
    r"QuorumCnxManager - (Interrupted while waiting|Connection broken)": "two servers connect to each other, and close one connection",
}

# A root with the files that a node has. The arguments are an empty folder with the node's files beside it, and the scenario's folder.
NODE = r"""
cd "$1"; mount -t tmpfs -o mode=755 root .; cd "$1"
mkdir -p usr opt etc dev sys proc scenario data run tmp var/log var/lib var/tmp
for name in usr opt etc dev sys; do mount --rbind "/$name" "$name"; done
for name in bin sbin lib lib64; do ln -s "usr/$name" "$name"; done
for name in hosts passwd group resolv.conf; do mount --bind "../$name" "etc/$name"; done
ln -s /run var/run; mount -t proc proc proc; mount -t tmpfs shm dev/shm; mount --bind -o ro "$2" scenario
cp -r ../data .; chown -R 1000:1000 data run tmp var; chmod 700 data
hostname "$(basename "$(dirname "$1")")"
rights=+net_admin,+net_raw,+net_bind_service
exec chroot . setpriv --reuid 1000 --regid 1000 --clear-groups --inh-caps $rights --ambient-caps $rights sh -c "$(cat ../start)"
"""


def command_line(command):
    return command if isinstance(command, str) else shlex.join(command)


def role_of(node):
    return node.rstrip("0123456789")


def servers_of(cluster):
    """The settings of each node, by its name."""
    own = {}
    for role, settings in cluster.get("roles", {}).items():
        names = [f"{role}{place + 1}" for place in range(settings["count"])] if settings.get("count", 1) > 1 else [role]
        own |= {name: settings.get("server", {}) for name in names}
    given = cluster.get("nodes", 0)
    for node in given if isinstance(given, list) else [f"n{place + 1}" for place in range(given)]:
        own |= {node: {}} if isinstance(node, str) else {node["name"]: node.get("server", {})}
    common = {key: value for key, value in cluster["server"].items() if key != "init"}
    servers = {name: common | settings for name, settings in own.items()}
    first = next(iter(servers.values()))
    first |= {key: value for key, value in cluster["server"].items() if key == "init"}
    return servers


def start_time(server, servers):
    """Nothing asks a native server whether it is ready, so each role gets 30 seconds."""
    return max((30 + start_time(other, servers) for name, other in servers.items() if role_of(name) in server.get("after", [])), default=0)


def prepare_node(folder, node, server, addresses):
    def listed(match):
        group, form, separator = match[1], match[2], match[3] or ","
        roles = {"peers": role_of(node), "others": role_of(node)}
        names = [name for name in addresses if group == "nodes" or role_of(name) == roles.get(group, group)]
        entries = (form.replace("%name", name).replace("%ip", addresses[name]).replace("%number", str(list(addresses).index(name) + 1))
                   for name in names if (group, name) != ("others", node))
        return separator.replace("\\n", "\n").join(entries)

    def expand(text):
        text = re.sub(r"\$\{(\w+)\|([^|}]*)(?:\|([^}]*))?\}", listed, text)
        values = {"name": node, "ip": addresses[node], "number": list(addresses).index(node) + 1}
        values |= {f"{name}.ip": ip for name, ip in addresses.items()}
        return re.sub(r"\$\{([\w.]+)\}", lambda match: str(values.get(match[1], match[0])), text)

    variables = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/data", "USER": "faultline", "LANG": "C.UTF-8", "TZ": "UTC"} | server["environment"]
    environment = ["env", "-i", *(expand(f"{name}={value}") for name, value in variables.items()), "sh", "-c"]
    line = lambda command: shlex.join([*environment, expand(command_line(command))])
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
        (folder / name).mkdir(parents=True)
    for name, text in (files | {f"data/{name}": expand(text) for name, text in server.get("files", {}).items()}).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def run_natively(cluster, seconds):
    servers = servers_of(cluster)
    addresses = {name: f"10.0.0.{number}" for number, name in enumerate(servers, 1)}
    script = ["set -e; mount -t tmpfs run /run; ip link add switch up type bridge mcast_snooping 0"]
    with tempfile.TemporaryDirectory() as folder:
        for name, server in servers.items():
            prepare_node(pathlib.Path(folder, name), name, server, addresses)
            start = shlex.join(["unshare", "-muipf", "sh", "-ec", NODE, "node", f"{folder}/{name}/root", server["folder"]])
            script += [
                f"ip netns add {name}; ip link add v{name} up master switch type veth peer eth0 netns {name}",
                f"ip -n {name} address add {addresses[name]}/8 dev eth0; ip -n {name} link set eth0 up; ip -n {name} link set lo up",
                f"(sleep {start_time(server, servers)}; ip netns exec {name} {start}) &",
            ]
        # All processes end with the first one of their namespace.
        words = ["unshare", "-nmpf", "--kill-child", "sh", "-c", "\n".join([*script, f"sleep {seconds}"])]
        with open(f"{folder}/output", "a+", errors="replace") as output:
            subprocess.run(words, stdin=subprocess.DEVNULL, stdout=output, stderr=output, check=True)
            output.seek(0)
            return output.read().splitlines()


def run_hosted(cluster, options):
    scenario = {
        "faultline": 1, "name": "idle", "duration": f"{options.seconds}s", "clocks": {"start": str(datetime.date.today())},
        "cluster": cluster, "expect": ["safety"],
    }
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "idle.yaml").write_text(json.dumps(scenario))
        words = [options.program, "run", "idle.yaml", "--no-report", "--no-trace", "--no-metrics", "--out", "out"]
        done = subprocess.run(words, cwd=folder, capture_output=True, text=True)
        if done.returncode:
            return [f"error: Faultline has ended with {done.returncode}: {done.stdout}"]
        # A server that writes nothing has no such file.
        lines = "".join(log.read_text(errors="replace") for log in pathlib.Path(folder).glob("out/*/*/output.log")).splitlines()
        return [re.sub(r"^\S+ \S+ . ?", "", line) for line in lines]


def warnings(lines):
    """One line for each kind. Words with digits or without small letters make no difference."""
    return {" ".join(re.findall(r"\b[A-Z]?[a-z]{4,}\b", line)): line for line in lines if WARNING.search(line) and not INFORMATION.search(line)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("scenarios", nargs="+")
    parser.add_argument("--seconds", type=int, default=600)
    options = parser.parse_args()
    shown = lambda path: subprocess.check_output([options.program, "validate", "--show", path], text=True)
    clusters = {path: YAML(typ="safe").load(shown(path))["cluster"] for path in options.scenarios}
    with concurrent.futures.ThreadPoolExecutor(len(clusters)) as pool:
        native = {path: pool.submit(run_natively, cluster, options.seconds) for path, cluster in clusters.items()}
        hosted = {path: warnings(run_hosted(cluster, options)) for path, cluster in clusters.items()}
    unknown = 0
    for path, found in hosted.items():
        expected = warnings(native[path].result())
        print(f"{path}: {len(found)} kinds of warnings hosted, {len(expected)} natively")
        for line in (line for kind, line in found.items() if kind not in expected):
            reason = next((reason for pattern, reason in KNOWN.items() if re.search(pattern, line)), None)
            unknown += reason is None
            print(f"  {'known: ' + reason if reason else '✗'} {line[:300]}")
    sys.exit(1 if unknown else 0)


main()
