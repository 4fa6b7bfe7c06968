"""Compares the environment that a service gets with the one in `docker compose config`."""

import json
import pathlib
import random
import shutil
import subprocess

import pytest
from support import faultline

pytestmark = pytest.mark.gate
LINES = r"""
APOSTROPHE='Let\'s go'
SINGLE='a\\ \n \" $OUTER'
ESCAPES="\r\a\b\f\v\t\n\c\x41\'\"\\"
OCTAL="\0101 \0 \012 \0377 \0400 \08"
DOLLARS="a\$B $$B \\$OUTER \\\$OUTER $ $1 $(x)"
HASH=#a#b #c
TWO="a"AFTER=1
export  EXPORTED = b
exported: c
a.b[0]-c=1
MULTILINE="a
b" # remark
OUTER=inner
PRECEDENCE=$OUTER ${HASH}
AGAIN=1
AGAIN=$AGAIN$AGAIN
INHERITED
BRACES=${U:-{x}} ${U:-a}b} ${U:-${OUTER}} ${OUTER:+a}${U+c} ${U:-{}
"""
SCALARS = """
True FALSE tRUE yes 010 0o10 08 0x1F -0b11 1_000 1.10 1.0 1e3 1e20 18446744073709551615 100000000000000000000 .5 +1 -0
-0.0 1:30 0.00001 0.0001 123456789.5 999999.5 1e400 1.2.3 0x 2001-12-14 2001-1-4 2001-02-30 2001-12-14T21:59:43Z
2001-12-14t21:59:40.10+02:00 2001-12-14T21:59:43 2001-12-14T21:59:00.000Z '1.10' "True"
""".split()


def generated(count, seed=1):
    """Returns random statements, all of which are valid."""
    chance = random.Random(seed)
    pieces = [
        "a",
        "é",
        " ",
        "\t",
        "#",
        " #",
        "=",
        ":",
        "$$",
        "$OUTER.",
        "${U:-d}",
        "`",
        "\x1b",
        "\\n",
        "\\\\",
        "\\$.",
        "\\x",
    ]
    for index in range(count):
        quote = chance.choice(["", "'", '"'])
        more = ["\n", "\r", "\r\n", "\\" + quote, "'\"".replace(quote, "")] if quote else ["a'", 'a"']
        value = "".join(chance.choices(pieces + more, k=chance.randrange(7)))
        yield f"V{index}{chance.choice(['=', ' = ', ': '])}{quote}{value}{quote}" + chance.choice(
            ["\n", "\r\n", " # x\n"]
        )


def test_a_service_gets_the_environment_that_docker_gives_it(tmp_path):
    (tmp_path / "root/bin").mkdir(parents=True)
    shutil.copy("/bin/busybox", tmp_path / "root/bin/sh")
    (tmp_path / "first.env").write_text("\ufeff" + LINES + "".join(generated(300)), newline="")
    (tmp_path / "second.env").write_text("FROM_FIRST=$APOSTROPHE!\nHASH=replaced")
    command = ["/bin/sh", "-c", "od -An -v -tx1 /proc/$$$$/environ | sed s/^/bytes/; sleep 999"]
    values = "".join(f"      S{index}: {scalar}\n" for index, scalar in enumerate(SCALARS))
    (tmp_path / "compose.yaml").write_text(
        f"services:\n  app:\n    image: ./root\n    command: {json.dumps(command)}\n"
        f"    env_file: [first.env, second.env]\n    environment:\n{values}x-faultline: {{duration: 1s}}\n"
    )
    outer = {"OUTER": "outer", "INHERITED": "inherited"}
    config = subprocess.check_output(
        [shutil.which("docker-compose"), "config", "--format=json"], cwd=tmp_path, env=outer
    )
    expected = {
        name: value.replace("$$", "$")
        for name, value in json.loads(config)["services"]["app"]["environment"].items()
    }

    options = ["--out", tmp_path / "runs", "--no-report", "--format=json"]
    done = faultline("run", tmp_path / "compose.yaml", *options, env=outer)
    assert done.returncode == 0, done.stderr
    log = (pathlib.Path(json.loads(done.stdout)["artifacts"]) / "output.log").read_text()
    printed = bytes.fromhex("".join(line.partition("| bytes")[2] for line in log.splitlines()))
    found = dict(entry.split("=", 1) for entry in printed.decode().split("\0") if entry)
    assert {name: found.get(name) for name in expected} == expected
