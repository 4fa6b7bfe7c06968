"""Tests the certificate validator and authority against OpenSSL, pyca/cryptography and PyJWT."""

import base64
import fnmatch
import functools
import http.server
import json
import os
import random
import threading

import certificate_cases
import der
import jwt
import pytest
from clusters import command
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509 import ocsp
from pki import API, NOW, PAST, URI, Party, ask, family, openssl, points, question, scope
from support import ROOT

pytestmark = pytest.mark.live

cases = functools.cache(certificate_cases.cases)

# For each group, the number of cases and the number on which Faultline and OpenSSL 3.0 agree.
COUNTS = {"path": (130, 119), "spiffe": (37, 7), "crl": (80, 75), "ocsp": (61, 57), "pkits": (224, 214)}
# The cases that only Faultline accepts or rejects. results/fidelity.md gives the reasons.
ACCEPTED = ["path/*-last-second", "path/issuer-as-anchor", "path/dead-end-first", "crl/a-minute-early"]
REJECTED = [
    "spiffe/invalid *",
    "path/root-no-basic-constraints",
    "path/secp256k1",
    "path/sha224",
    "path/ambiguous *",
    "crl/listed-by-second-of-two",
    "crl/hold-in-delta-of-later-base",
    "crl/delta-missing",
    "crl/delta-outdated",
    "ocsp/unchecked-delegate",
    "ocsp/no-next-update-old",
    "ocsp/unknown-critical",
    "ocsp/nonce-missing",
    "pkits/ValidIDPwithindirectCRL*",
    "pkits/ValidcRLIssuer*",
    "pkits/ValidBasicSelfIssuedCRLSigningKeyTest6",
    "pkits/ValidBasicSelfIssuedNewWithOldTest4",
    "pkits/ValidSeparateCertificateandCRLKeysTest19",
    "pkits/ValidNameChainingUIDsTest6",
]


def outcomes(*questions):
    return [answer.get("rule") or answer.get("error", "ok") for answer in ask(questions)]


@pytest.mark.parametrize("group", certificate_cases.GROUPS)
def test_results_match_openssl_except_for_documented_differences(group, tmp_path):
    listed = [(pattern, pattern in ACCEPTED) for pattern in ACCEPTED + REJECTED if pattern.startswith(f"{group}/")]
    wrong, used, different = [], set(), 0
    for case, found in zip(cases(group), outcomes(*(case.question for case in cases(group)))):
        if case.expected not in (None, found) or found == "ok" and case.name.startswith("pkits/Invalid"):
            wrong.append(f"{case.name}: found {found}; expected {case.expected}")
        if case.by_openssl(tmp_path) != (found == "ok"):
            different += 1
            reasons = {
                pattern
                for pattern, accepts in listed
                if fnmatch.fnmatchcase(case.name, pattern) and accepts == (found == "ok")
            }
            used |= reasons
            wrong += [f"{case.name}: {found}, unlike OpenSSL"] * (not reasons)
    assert not wrong, "\n".join(wrong)
    # Later OpenSSL versions are stricter in some of the listed cases.
    if openssl("version")[1].startswith("OpenSSL 3.0."):
        assert used == {pattern for pattern, _ in listed}
        assert (len(cases(group)), len(cases(group)) - different) == COUNTS[group]


def test_soft_fail_reports_unknown_status_and_rejects_revoked_certificates():
    every = cases("crl") + cases("ocsp")
    for case, answer in zip(every, ask(case.question | {"revocation": "soft-fail"} for case in every)):
        assert answer["accepted"] == (case.expected != "revoked"), case.name
        assert any(status.startswith("unknown: ") for status in answer.get("revocation", [])) == (
            case.expected == "revocation_unknown"
        )


def test_a_rejection_names_the_certificate():
    answers = ask(question(family(**{place: {"during": PAST}})) for place in ["leaf", "issuer", "root"])
    assert [answer["depth"] for answer in answers] == [0, 1, 2]


def test_path_building_is_bounded():
    parties = [Party("same") for _ in range(4)]
    crossed = [Party("same", issuer, key=each.key) for each in parties for issuer in parties if each is not issuer]
    chain = [Party("leaf", parties[0], ca=False)] + crossed
    assert outcomes(question(chain, [Party("root")]), question(chain * 2, [Party("root")])) == ["search_limit"] * 2


def test_openssl_agrees_on_what_the_authority_issues(tmp_path, monkeypatch):
    assert command("certs", "samples", tmp_path).returncode == 0
    monkeypatch.chdir(tmp_path)

    def verify(chain, mode, *files):
        words = [word for file in files for word in ("--" + file.split(".")[1], tmp_path / file)]
        return command(
            "certs",
            "verify",
            tmp_path / chain,
            "--trust",
            f"example.org={tmp_path}/root.pem",
            "--revocation",
            mode,
            *words,
        ).returncode

    for chain, crls, word in [
        ("svid.pem", [], "OK"),
        ("rollover.pem", [], "OK"),
        ("expired.pem", [], "has expired"),
        ("foreign.pem", [], "unable to get"),
        ("svid.pem", ["good.crl", "good-delta.crl"], "OK"),
        ("svid.pem", ["stale.crl"], "CRL has expired"),
        ("svid.pem", ["revoked.crl"], "certificate revoked"),
        ("svid.pem", ["good.crl", "delta.crl"], "certificate revoked"),
    ]:
        crls = crls and crls + ["root.crl"]
        words = [word for file in crls for word in ("-crl_check_all", "-use_deltas", "-CRLfile", file)]
        assert (
            word in openssl("verify", "-x509_strict", "-CAfile", "root.pem", "-untrusted", chain, *words, chain)[1]
        )
        assert verify(chain, "hard-fail" if crls else "off", *crls) == (word != "OK")
    (tmp_path / "issuer.pem").write_text(
        (tmp_path / "svid.pem").read_text().split("-----END CERTIFICATE-----\n", 1)[1]
    )
    for name, word, code in [
        ("good", ": good", 0),
        ("delegated", ": good", 0),
        ("revoked", ": revoked", 1),
        ("unknown", ": unknown", 2),
        ("stale", "times invalid", 2),
        ("wrongly-signed", "signature failure", 2),
    ]:
        text = openssl(
            *f"ocsp -respin {name}.ocsp -issuer issuer.pem -verify_other issuer.pem -cert svid.pem -CAfile root.pem -no_nonce".split()
        )[1]
        assert word in text and ("Response verify OK" in text) == (name != "wrongly-signed"), text
        assert verify("svid.pem", "soft-fail", "root.crl", f"{name}.ocsp") == code


@pytest.fixture
def web():
    """An HTTP server that returns the next queued response for each path, or an error if there is none."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            if body := self.rfile.read(int(self.headers.get("content-length", 0))):
                assert ocsp.load_der_ocsp_request(body).serial_number == server.parties[0].certificate.serial_number
            server.asked.append(self.path)
            answer = (server.answers.get(self.path) or [None]).pop(0)
            self.send_response(200 if answer else 503)
            self.end_headers()
            self.wfile.write(answer or b"")

        do_POST = do_GET

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.url, server.asked, server.answers = f"http://127.0.0.1:{server.server_port}", [], {}
        access = x509.AuthorityInformationAccess(
            [x509.AccessDescription(x509.AuthorityInformationAccessOID.OCSP, URI(server.url + "/ocsp"))]
        )
        server.parties = family(
            leaf={"access": (access, False), "points": points(server.url + "/a", server.url + "/b")}
        )
        server.at = lambda *times, **more: outcomes(
            *(question(server.parties, fetch=True, at=NOW + time, **more) for time in times)
        )
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


def test_responses_are_cached_while_valid_and_failures_are_not_cached(web):
    leaf, issuer, _ = web.parties
    web.answers["/ocsp"] = [
        None,
        Party("issuer").response(leaf),
        issuer.response(leaf, during=(0, 100)),
        issuer.response(leaf, "REVOKED", (100, 200)),
    ]
    assert web.at(0, 0, 0, 100, 101, 900) == ["revocation_unknown"] * 2 + ["ok"] * 2 + ["revoked"] * 2
    assert web.asked.count("/ocsp") == 5


def test_each_distribution_point_and_the_delta_are_fetched(web):
    leaf, issuer, _ = web.parties
    second = [scope(web.url + "/b")]
    web.answers = {
        "/a": [issuer.crl(more=[scope(web.url + "/a")])],
        "/b": [issuer.crl(more=second + [points(web.url + "/delta", kind=x509.FreshestCRL)])],
        "/delta": [
            issuer.crl(number=2, base=1, during=(0, 10), more=second),
            issuer.crl(leaf, number=3, base=1, during=(10, 20), more=second),
        ],
    }
    assert web.at(0, 5, 11, revocation="soft-fail") == ["ok", "ok", "revoked"]
    assert [path for path in web.asked if path != "/ocsp"] == ["/a", "/b", "/delta", "/delta"]


def test_hard_fail_requires_an_announced_delta_crl(web):
    issuer = web.parties[1]
    full = issuer.crl(more=[points(web.url + "/delta", kind=x509.FreshestCRL)])
    web.answers = {"/a": [full], "/delta": [None, issuer.crl(number=2, base=1)]}
    assert web.at(0, 1) == ["revocation_unknown", "ok"]


def test_hard_fail_needs_the_status_of_a_responder_without_nocheck(web):
    leaf, issuer, _ = web.parties
    signing = (x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.OCSP_SIGNING]), False)
    responder = Party("responder", issuer, ca=False, other=signing, points=points(web.url + "/responder"))
    exempt = Party("responder", issuer, ca=False, other=signing, nocheck=(x509.OCSPNoCheck(), False))
    assert web.at(0, ocsp=[exempt.response(leaf)]) == ["ok"]
    own = [scope(web.url + "/responder")]
    for crl, outcome in [
        (None, "revocation_unknown"),
        (issuer.crl(more=own), "ok"),
        (issuer.crl(responder, more=own), "revocation_unknown"),
    ]:
        web.answers = {"/responder": [crl]}
        assert web.at(0, ocsp=[responder.response(leaf), responder.response(responder)]) == [outcome]
    web.answers = {"/a": [issuer.crl(leaf, responder)]}
    assert web.at(0, ocsp=[responder.response(leaf)]) == ["revoked"]


def test_nothing_is_fetched_for_an_untrusted_chain_or_with_a_valid_staple(web):
    assert web.at(0, roots=[Party("other")]) + web.at(0, ocsp=[web.parties[1].response(web.parties[0])]) == [
        "unknown_issuer",
        "ok",
    ]
    assert web.asked == []


def token_cases():
    keys = {
        "ES256": ec.generate_private_key(ec.SECP256R1()),
        "ES384": ec.generate_private_key(ec.SECP384R1()),
        "ES512": ec.generate_private_key(ec.SECP521R1()),
    }
    keys |= dict.fromkeys(["RS256", "RS512", "PS256", "PS384"], rsa.generate_private_key(65537, 2048))
    web_keys = [
        jwt.get_algorithm_by_name(name).to_jwk(key.public_key(), True) | {"kid": name, "use": "jwt-svid"}
        for name, key in keys.items()
    ]
    trust = {"example.org": json.dumps({"keys": web_keys}).encode(), "partner.org": b'{"keys": []}'}

    def token(algorithm="ES256", key=None, header={}, **claims):
        claims = {
            name: value
            for name, value in ({"sub": API, "aud": ["a", "db"], "exp": NOW + 1} | claims).items()
            if value is not None
        }
        signed = jwt.PyJWS().encode(
            json.dumps(claims).encode(), key or keys.get(algorithm), algorithm, {"kid": algorithm} | header
        )
        return {"at": NOW, "trust": trust, "audience": "db", "token": signed}

    return [("ok", token(name)) for name in keys] + [
        ("ok", token(header={"x": 1e300})),
        ("malformed", token() | {"token": token()["token"] + "=="}),
        ("ok", token(aud="db")),
        ("expired", token(exp=NOW)),
        ("not_yet_valid", token(nbf=NOW + 1)),
        ("audience", token(aud="a")),
        ("audience", token(aud=[])),
        ("malformed", token(aud=None)),
        ("malformed", token(exp=None)),
        ("malformed", token(exp=1e300)),
        ("malformed", token(sub="api")),
        ("malformed", token(header={"typ": "other"})),
        ("trust_domain", token(sub="spiffe://other.org/api")),
        ("unknown_issuer", token(sub="spiffe://partner.org/api")),
        ("signature", token(key=ec.generate_private_key(ec.SECP256R1()))),
        ("algorithm", token("none", header={"kid": "ES256"})),
        ("algorithm", token("HS256", os.urandom(32), {"kid": "RS256"})),
        ("algorithm", token("ES384", header={"kid": "ES256"})),
    ]


def test_tokens():
    expected, questions = zip(*token_cases())
    assert outcomes(*questions) == list(expected)


FUZZ = int(os.environ.get("FUZZ_CASES", 2_000))
SEED = int(os.environ.get("FUZZ_SEED", 1))


def test_corpus_mutations_never_trap_or_validate_a_modified_leaf():
    """The corpus contains `certs batch` requests for each kind of key, CRL and OCSP response."""
    chance, corpus = (
        random.Random(SEED),
        [json.loads(line) for line in (ROOT / "Tests/System/live/certificates.jsonl").open()],
    )
    questions, leaves = [], {base64.b64decode(each["chain"][0]) for each in corpus}
    for each in chance.choices(corpus, k=FUZZ):
        lists = {
            name: [base64.b64decode(value) for value in each[name]]
            for name in ("chain", "crls", "ocsp")
            if each.get(name)
        }
        values = chance.choice(list(lists.values()))
        place = chance.randrange(len(values))
        values[place] = der.mutate(values[place], chance)
        questions.append(each | lists)
    assert all(
        each["chain"][0] in leaves for each, answer in zip(questions, ask(questions + corpus)) if answer["accepted"]
    )


def test_nothing_that_a_trusted_authority_signs_traps():
    """Mutations are re-signed, so that they reach the checks that follow signature verification."""
    chance, oid = random.Random(SEED), x509.ObjectIdentifier("1.2.3")
    policies = x509.CertificatePolicies([x509.PolicyInformation(oid, None)]), False
    names = [
        x509.DNSName("a.org"),
        x509.RFC822Name("x@a.org"),
        x509.DirectoryName(x509.Name.from_rfc4514_string("CN=leaf")),
    ]
    parties = leaf, issuer, root = family(
        issuer={
            "a": (x509.NameConstraints(names + [URI("example.org")], [x509.DNSName("b.org")]), True),
            "b": policies,
            "c": (x509.PolicyConstraints(0, 1), True),
            "d": (x509.InhibitAnyPolicy(1), True),
            "constraints": (x509.BasicConstraints(True, 1), True),
        },
        leaf={"names": names + [URI(API)], "a": points("http://a.org"), "b": policies},
    )
    crl = issuer.crl(
        leaf,
        reason=x509.ReasonFlags.certificate_hold,
        more=[scope("http://a.org", True, reasons=[x509.ReasonFlags.certificate_hold])],
    )

    def again(signed, signer):
        content, algorithm = der.children(signed)[:2]
        content = der.mutate(content, chance)
        return der.encode(
            0x30, content + algorithm + der.encode(3, b"\0" + signer.key.sign(content, ec.ECDSA(hashes.SHA256())))
        )

    changes = [
        lambda: {"chain": [again(leaf.der, issuer), issuer.der]},
        lambda: {"chain": [leaf.der, again(issuer.der, root)]},
        lambda: {"crls": [again(crl, issuer)]},
        lambda: {"trust": {"example.org": again(root.der, root)}},
        lambda: {
            "ocsp": [
                der.changed(issuer.response(leaf, "REVOKED"), (1, 0, 1, 0), lambda basic: again(basic, issuer))
            ]
        },
    ]
    found = set(outcomes(*(question(parties, **chance.choice(changes)()) for _ in range(FUZZ))))
    assert found >= {"ok", "malformed", "name_constraints", "revoked", "revocation_unknown"}


def test_no_token_or_key_set_traps():
    chance, questions = random.Random(SEED), []

    def mutate(data):
        start = chance.randrange(len(data) + 1)
        return (
            data[:start]
            + chance.choice([b"", b"A" * 90, b"9e99", b"[" * 900, b'"', b"-", chance.randbytes(1)])
            + data[start + chance.choice([0, 1, 4, 43, 999]) :]
        )

    for _, each in chance.choices(token_cases(), k=FUZZ // 4):
        parts, place = each["token"].split("."), chance.randrange(3)
        parts[place] = jwt.utils.base64url_encode(mutate(jwt.utils.base64url_decode(parts[place]))).decode()
        questions += [
            each | {"token": ".".join(parts)},
            each | {"trust": {"example.org": mutate(each["trust"]["example.org"])}},
        ]
    ask(questions)
