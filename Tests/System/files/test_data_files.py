"""Traces and topologies give the same run in each form in which people save them, or a message with the cause."""

import json

import pytest
from support import faultline

pytestmark = pytest.mark.gate
SCENARIO = """
faultline: 1
name: mesh
duration: 3s
cluster: {nodes: 4, program: mesh, mesh: {topology: ring, requests: 50/s}}
expect: [safety]
"""
TRACE, TOPOLOGY = ".traffic={trace: {file: %s}}", ".topology={file: %s}"
RATES = ["10.5", "90", "30"]
EDGES = [("a", "b", 3), ("b", "c", 12), ("c", "a", 26), ("c", "d", 10)]


@pytest.fixture
def run(tmp_path):
    def run(setting, text):
        (tmp_path / "mesh.yaml").write_text(SCENARIO)
        (tmp_path / "data").write_bytes(text.encode() if isinstance(text, str) else text)
        options = ["--set", "cluster.mesh" + setting % (tmp_path / "data"), "--artifacts=none", "--format=json"]
        done = faultline("run", tmp_path / "mesh.yaml", "--quiet", *options)
        done.digest = json.loads(done.stdout)["digest"] if done.stdout else None
        return done

    return run


def trace(times, form="{},{}", header="time,rps\n", rates=RATES):
    return header + "".join(form.format(time, rate) + "\n" for time, rate in zip(times, rates, strict=True))


def edges(form, header="", names=str):
    return header + "".join(form.format(names(a), names(b), weight) + "\n" for a, b, weight in EDGES)


def graphml(inner='<data key="w">{}</data>', key='<key id="w" for="edge" attr.name="weight"/>', start=""):
    nodes = "".join(f'<node id="{name}"/>' for name in "abcd")
    links = "".join(f'<edge source="{a}" target="{b}">{inner.format(weight)}</edge>\n' for a, b, weight in EDGES)
    return f'{start}<graphml xmlns="http://graphml.graphdrawing.org/xmlns">{key}<graph>{nodes}{links}</graph></graphml>'


SECONDS = [0, 0.5, 1]
DATES = ["2026-04-10 00:00:00", "2026-04-10 00:00:00.5", "2026-04-10 00:00:01"]
SAME_TRACES = {
    "milliseconds": (trace([1767225600000, 1767225600500, 1767225601000], header='"Time","rps"\n'), ""),
    "named unit": (trace([0, 500, 1000], header="elapsed (ms),requests per second\n"), ""),
    "dates": (trace(DATES), ""),
    "zones": (trace(["2026-04-10T00:00:00Z", "2026-04-10T02:00:00.500+02:00", "2026-04-09T23:00:01-0100"]), ""),
    "tabs": (trace(DATES, "{}\t{}", '# exported "today\nExported 2026-04-11\n\ntime\trps\n'), "ignored 1 line"),
    "spreadsheet": (
        "\ufeff" + trace(["0", "0,5", "1"], "{};{};\r", "Zeit;Last;\r\n", ["10,5", 90, 30]) + ";;\r\n",
        "",
    ),
    "spaces": (trace(SECONDS, "  {} \t {}", ""), ""),
    "reversed": (trace(SECONDS, "{1}, {0}", "rps, time\n"), ""),
    "more columns": (trace(SECONDS, '7,{},"a,\nb",{}', "id,time,note,rps\n"), "ignored 2 columns: 'id', 'note'"),
    "longer": (trace([0, 0.5, 1, 60], rates=[*RATES, 1]), "only the first 5.0"),
}


@pytest.mark.parametrize("form", SAME_TRACES)
def test_the_form_of_a_trace_does_not_change_the_run(run, form):
    text, warning = SAME_TRACES[form]
    done = run(TRACE, text)
    assert done.digest and done.digest == run(TRACE, trace(SECONDS)).digest, done.stderr
    assert warning in done.stderr if warning else not done.stderr


def test_a_rate_can_be_per_minute(run):
    setting = "={topology: ring, traffic: {trace: {file: %s}}}"
    per_minute = run(setting, trace(SECONDS, header="time,req/min\n", rates=[600, 6000, 1200]))
    assert per_minute.digest and per_minute.digest == run(setting, trace(SECONDS, rates=[10, 100, 20])).digest


SAME_TOPOLOGIES = {
    "quoted": (edges('"{}","{}",{}', "source,target,weight\n", lambda name: name + ", DC"), ""),
    "commas in names": (edges("{} {} {}", names=lambda name: f"San+{name},+CA"), ""),
    "networkx": (edges("{} {} {{'color': 'red', 'weight': {}}}"), ""),
    "gephi": (edges("9;{2};{1};{0}", "Network;;\n;;\nId;Weight;Target;Source\n"), "ignored 1 column: 'Id'"),
    "repeated": (edges("{} {} {}") + "b a 4\n", "ignored 1 repeated edge"),
    "graphml": (graphml(), ""),
    "description": (
        graphml('<desc>a &amp; b</desc><data key="g"><x/></data><data key="w"><![CDATA[{}]]></data>'),
        "",
    ),
    "latin-1": (graphml(start='<?xml version="1.0" encoding="ISO-8859-1"?><!-- ü -->').encode("latin-1"), ""),
    "default": (
        graphml(key='<key id="w" attr.name="Weight"><default>26</default></key>').replace(
            '<data key="w">26</data>', ""
        ),
        "",
    ),
}


@pytest.mark.parametrize("form", SAME_TOPOLOGIES)
def test_the_form_of_a_topology_does_not_change_the_run(run, form):
    text, warning = SAME_TOPOLOGIES[form]
    done = run(TOPOLOGY, text)
    assert done.digest and done.digest == run(TOPOLOGY, edges("{} {} {}")).digest, done.stderr
    assert warning in done.stderr if warning else not done.stderr


def test_weights_matter_and_are_not_dropped_silently(run):
    done = run(TOPOLOGY, graphml(key='<key id="w" for="edge" attr.name="delay"/>'))
    assert "ignored 'delay' of the edges" in done.stderr
    assert done.digest and done.digest == run(TOPOLOGY, edges("{} {}")).digest != run(TOPOLOGY, graphml()).digest


ERRORS = [
    (TRACE, "time,rps\n0,1\n#DIV/0!,2\n3,4\n", "data:3:1: found '#DIV/0!'"),
    (TRACE, "0,n/a\n1,2\n2,3\n", "data:1:1: found 'n/a'"),
    (TRACE, "time,rps\n0,\n1,\n", "found nothing in column 2"),
    (TRACE, "0,\n1,\n2,\n3,50\n", ":4:1: found a second number"),
    (TRACE, "delay\n#N/A\n0.5\n", "data:2:1: found '#N/A'"),
    (TRACE, "rps\n5\n6\n", "found one column"),
    (TRACE, 'time,rps\n0,"1,050"\n1,2\n', "without a thousands separator"),
    (TRACE, "time,rps\n46122,1\n46122.01,2\n", "spreadsheet's day number"),
    (TRACE, "time,rps\n01/02/2026 00:00,1\n01/02/2026 00:01,2\n", "expected a date such as"),
    (TRACE, "time,rps\n2026-04-10 01:00:00 PM,1\n", "expected a date such as"),
    (TRACE, "a,b,c\n0,1,2\n1,2,3\n", "name one 'time' and one 'rate'"),
    (TRACE, 'time,rps,note\n0,1,"open\n1,2,x\n', "data:2:1: a quote in this row is never closed"),
    (TRACE, "time,rps\n0,1\n".encode("utf-16"), "expected a UTF-8 text file"),
    (TOPOLOGY, "source,target,a,b\nx,y,1,2\n", "name one of them 'weight'"),
    (TOPOLOGY, graphml().replace("</edge>", "", 1), "invalid XML"),
    (TOPOLOGY, graphml().replace("</graph>", "<hyperedge/></graph>"), "found a hyperedge"),
]


@pytest.mark.parametrize(("setting", "text", "message"), ERRORS, ids=[error[2] for error in ERRORS])
def test_an_ambiguous_or_damaged_file_gets_one_error(run, setting, text, message):
    done = run(setting, text)
    assert done.returncode == 65 and message in done.stderr and len(done.stderr.splitlines()) == 1, done.stderr


def test_a_no_break_space_in_a_scenario_is_named(tmp_path):
    (tmp_path / "pasted.yaml").write_text(SCENARIO.replace("name: ", "name:\xa0"))
    assert "no-break space" in faultline("validate", tmp_path / "pasted.yaml").stderr


def test_graphml_cannot_include_another_file(run, tmp_path):
    (tmp_path / "other").write_text("private")
    done = run(
        TOPOLOGY, graphml('<data key="w">&e;</data>', start=f'<!DOCTYPE g [<!ENTITY e SYSTEM "{tmp_path}/other">]>')
    )
    assert done.returncode == 65 and "private" not in done.stderr
