"""Tests `faultline-live serve` through its API and in Chromium."""

import json
import os
import secrets
import subprocess

import httpx
import pytest
from conftest import ROOT, background, command, eventually, free_port
from playwright.sync_api import expect, sync_playwright
from ruamel.yaml import YAML

SMALL = "{faultline: 1, name: small, duration: 5s, cluster: {nodes: 1, program: raft-kv}, workload: {clients: 1, rate: 10/s, mix: {put: 100%}}, expect: [safety]}"
ENDLESS = {"scenario": SMALL, "kind": "sweep", "seeds": "1..5000000"}


@pytest.fixture
def service(tmp_path):
    port = free_port()
    with httpx.Client(base_url=f"http://127.0.0.1:{port}", trust_env=False, timeout=60) as client:

        def start(*options):
            client.process = background(
                "serve", "--listen", f"127.0.0.1:{port}", "--data", tmp_path, *options, log=tmp_path / "log"
            )
            eventually(lambda: client.get("/"))

        client.start, client.job = start, lambda number: client.get(f"/jobs/{number}").json()
        yield client
        client.process.terminate()
        assert client.process.wait(60) == 0


def test_the_queue_is_bounded_and_survives_a_crash(service, tmp_path):
    def workers():
        return subprocess.run(["pgrep", "-f", f"{tmp_path}/jobs"], capture_output=True).stdout

    service.start("--queue", 2)
    jobs = [
        ENDLESS,
        {"scenario": SMALL, "kind": "live"},
        {"scenario": SMALL, "kind": "sweep", "seeds": "1..5"},
        ENDLESS,
    ]
    assert [service.post("/jobs", json=job).status_code for job in jobs] == [201, 201, 201, 429]
    assert "in use by another service" in command("serve", "--data", tmp_path).stderr
    eventually(workers)
    service.process.kill()
    eventually(lambda: not workers())
    service.start()
    assert [(job["state"], job["attempts"]) for job in service.get("/jobs").json()] == [
        ("queued", 0),
        ("queued", 0),
        ("running", 2),
    ]
    assert [service.post(f"/jobs/{number}/cancel").status_code for number in (1, 1, 9)] == [200, 409, 404]
    eventually(lambda: service.job(3)["state"] == "finished", within=120)
    for number in (2, 3):
        assert service.job(number)["verdict"] == "pass" and "small" in service.get(service.job(number)["page"]).text


def test_a_job_cannot_access_the_host_or_run_forever(service, tmp_path):
    token = secrets.token_hex()
    (tmp_path / "token").write_text(token)
    service.start("--token-file", tmp_path / "token", "--time-limit", "1s")
    assert {service.get(path).status_code for path in ("/", "/jobs", "/events", "/files/1/output.txt")} == {401}
    service.auth = ("anyone", token)
    server = (ROOT / "scenarios/servers/redis-steady.yaml").read_text()
    joined = "sweep: {vary: {cluster.policy.file+duration: [[/etc/passwd, 1s]]}}"
    files = [
        (text, "does not read other files")
        for text in ("extends: /etc/passwd", "compose: /etc/passwd", "services: $HOME", joined)
    ]
    for scenario, reason in [(server, "does not run external programs"), *files]:
        assert reason in service.post("/jobs", json={"scenario": scenario}).json()["message"]
    assert service.post("/jobs", json=ENDLESS | {"seeds": "--help"}).status_code == 400
    assert service.post("/jobs", json=ENDLESS | {"knd": "sweep"}).status_code == 400
    assert service.post("/jobs", json=ENDLESS, headers={"origin": "http://example.org"}).status_code == 403
    assert token not in service.get("/files/%2e%2e/token").text
    service.post("/jobs", json=ENDLESS)
    eventually(lambda: service.job(1)["state"] == "failed")
    assert command("serve", "--listen", "0.0.0.0:1").returncode == 64


def test_submitted_content_is_never_served_as_html(service):
    service.start()
    service.post("/jobs", json={"scenario": "# <script>document.title = 'ran'</script>\n" + SMALL})
    page = eventually(lambda: service.job(1).get("page"))
    for path in ("scenario.yaml%00.html", "scenario.yaml%00/report.html", "scenario.yaml%0a.html"):
        assert service.get(f"/files/1/{path}").status_code == 400
    assert service.get("/files/1/scenario.yam%6c").headers["content-type"].startswith("text/plain")
    for path in ("/", "/jobs", "/jobs/9", "/nothing", "/files/1/scenario.yaml", page):
        headers = service.get(path).headers
        assert headers["x-content-type-options"] == "nosniff" and headers["x-frame-options"] == "DENY"
        assert headers["content-security-policy"].startswith("default-src 'none'")


def test_slow_validation_does_not_block_other_submissions(service):
    service.start()
    times = [f"{number}ms" for number in range(1, 11)]
    heavy = YAML(typ="safe").load(SMALL) | {
        "cluster": {"nodes": 200},
        "faults": [{"at": "1s", "for": "1s", "crash": "all"}] * 900,
        "sweep": {"vary": dict.fromkeys(["network.latency", "cluster.restart_after", "disks.sync"], times)},
    }
    with pytest.raises(httpx.ReadTimeout):
        service.post("/jobs", json={"scenario": json.dumps(heavy)}, timeout=1)
    # The later submission overtakes the heavy one.
    assert service.post("/jobs", json={"scenario": SMALL}).json()["id"] == 1
    assert [job["name"] for job in service.get("/jobs").json()] == ["small"]


def test_the_web_interface(service):
    service.start()
    expect.set_options(timeout=120_000)
    with sync_playwright() as playwright:
        page, errors = (
            playwright.chromium.launch(executable_path="/usr/bin/chromium", args=["--no-sandbox"]).new_page(),
            [],
        )
        page.on("pageerror", lambda error: errors.append(error))
        page.goto(str(service.base_url))
        example = page.input_value("#scenario")

        def submit(scenario, kind="run"):
            page.fill("#scenario", scenario)
            page.select_option("#kind", kind)
            page.get_by_role("button", name="Submit").click()

        submit(example.replace("crash: leader", "crahs: leader"))
        expect(page.get_by_role("alert")).to_contain_text("did you mean 'crash'?")
        submit(example)
        expect(page.locator("#job-1")).to_contain_text("✓ passed")
        submit(example.replace("within: 2s", "within: 1ms"))
        expect(page.locator("#job-2")).to_contain_text("✗ violation")
        submit(example.replace("10s", "60s"), "live")
        eventually(lambda: page.locator("#job-3 progress").evaluate("bar => bar.value") > 3)
        if directory := os.environ.get("SHOTS"):
            page.screenshot(path=f"{directory}/service.png")
        page.get_by_role("button", name="Cancel").click()
        expect(page.locator("#job-3")).to_contain_text("canceled")
        page.locator("#job-1").get_by_role("link", name="report").click()
        expect(page.locator("body")).to_contain_text("passed (3 checks)")
        assert not errors
