"""The format of the embedded SPIRE server's state. It holds private keys, so each test generates its own."""

import base64
import json
import pathlib
from collections.abc import Callable
from typing import Any

import pytest
from clusters import rejects
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from pki import API, DAY, DER, NOW, Party
from test_spire import Server, serve  # noqa: F401

pytestmark = pytest.mark.live
AGENT = "spiffe://example.org/spire/agent/join_token/used"
Json = dict[str, Any]


def private(key: ec.EllipticCurvePrivateKey) -> str:
    der = key.private_bytes(DER, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return base64.b64encode(der).decode()


def public(party: Party) -> list[int]:
    return list(party.key.public_key().public_bytes(DER, serialization.PublicFormat.SubjectPublicKeyInfo))


def version_1(active: Party) -> Json:
    """A state as Faultline 0.3.0 writes it, with every optional key and no default value. Never edit its layout."""
    roots = [
        {"number": number, "validity": {"notBefore": NOW - 10 * number, "notAfter": NOW + DAY}} for number in (3, 4)
    ]
    keys = [
        {
            "certificate": base64.b64encode(party.der).decode(),
            "key": private(party.key),
            "jwtKey": private(ec.generate_private_key(ec.SECP256R1())),
        }
        for party in (active, Party("next"))
    ]
    entry = {
        "name": "api",
        "id": API,
        "parent": AGENT,
        "selectors": ["unix:uid:7"],
        "x509Lifetime": 60,
        "jwtLifetime": 30,
        "dnsNames": ["api.example.org"],
        "federatesWith": ["other.org"],
        "isAdmin": True,
        "expiry": NOW + DAY,
        "hint": "inner",
        "revision": 2,
    }
    other = Party("other")
    bundle = {
        "trustDomain": "other.org",
        "x509Authorities": [list(other.der)],
        "jwtAuthorities": {"first": public(other)},
        "sequence": 5,
        "refreshHint": 90,
    }
    relationship = {
        "trustDomain": "other.org",
        "endpoint": "https://other.org/",
        "endpointID": "spiffe://other.org/a",
    }
    return {
        "crlNumber": 8,
        "keys": [3, keys[0], 4, keys[1]],
        "schedule": {
            "roots": roots,
            "active": roots[0],
            "sequence": 6,
            "activation": NOW + 7_000,
            "retirement": NOW + 8_000,
            "lifetime": DAY,
            "backdate": 11,
        },
        "registry": {
            "trustDomain": "example.org",
            "entriesByParent": [AGENT, [entry]],
            "parents": {"api": AGENT},
            "agents": [AGENT, {"id": AGENT, "method": "join_token", "isBanned": True}],
            "fingerprints": [[1, 2, 3], "abc"],
            "tokens": {"used": {"expiry": NOW + 600, "key": [4, 5]}},
            "issued": [API, [{"serial": 2**64 - 1, "expiry": NOW + 60}]],
            "revoked": [{"serial": 9, "expiry": NOW + 70, "revokedAt": NOW - 5}],
            "federatedBundles": ["other.org", bundle],
            "relationships": ["other.org", relationship],
        },
    }


def test_a_state_of_version_1_is_read_whole_and_written_in_the_same_layout(
    serve: Callable[[], Server],  # noqa: F811
    tmp_path: pathlib.Path,
) -> None:
    server, root = serve(), Party("root")
    state, file = version_1(root), server.directory / "state.json"
    server.kill()
    file.write_text(json.dumps(state))
    server.start()

    assert server("entry", "list") == state["registry"]["entriesByParent"][1]
    assert server("agent", "list") == state["registry"]["agents"][1:]
    assert server("federation", "list") == state["registry"]["relationships"][1:]
    assert len(server("bundle", "show")[0]["keys"]) == 4
    assert file.read_text() == json.dumps(state), "reading changed the state"

    server("mint", API, "--write", tmp_path)
    leaf = x509.load_pem_x509_certificate((tmp_path / "svid.pem").read_bytes())
    leaf.verify_directly_issued_by(root.certificate)
    issued = {"serial": leaf.serial_number, "expiry": int(leaf.not_valid_after_utc.timestamp())}
    state["registry"]["issued"][1].append(issued)
    written = json.loads(file.read_text())
    # The order of a dictionary's pairs is arbitrary.
    if written["keys"][0] == 4:
        written["keys"] = written["keys"][2:] + written["keys"][:2]
    assert written == state | {"format": 1}, "a new layout needs a new format version"


@pytest.mark.parametrize("keeps_layout", [True, False])
def test_a_newer_state_is_rejected_untouched(tmp_path: pathlib.Path, keeps_layout: bool) -> None:
    state = version_1(Party("root")) if keeps_layout else {"registry": "of another shape"}
    (tmp_path / "state.json").write_text(json.dumps(state | {"format": 2}))
    code, message = rejects(tmp_path, "spire", "serve", "--data", tmp_path)
    assert code == 65 and "a newer Faultline wrote this SPIRE state, in format version 2" in message


@pytest.mark.parametrize("text", ['{"of": "another program"}', '{"format": 2, "keys": ['])
def test_a_foreign_or_damaged_state_is_rejected_untouched(tmp_path: pathlib.Path, text: str) -> None:
    (tmp_path / "state.json").write_text(text)
    code, message = rejects(tmp_path, "spire", "serve", "--data", tmp_path)
    assert code == 74 and "state.json: the file is corrupt" in message
