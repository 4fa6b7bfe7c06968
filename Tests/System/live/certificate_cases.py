"""Test cases for comparing the certificate validator with OpenSSL."""

import email
import ipaddress
import itertools
import pathlib

import cryptography_vectors
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.x509 import ocsp
from cryptography.x509.oid import ExtendedKeyUsageOID as Usage
from der import children
from pki import (
    API,
    CURRENT,
    DAY,
    DER,
    FUTURE,
    PAST,
    URI,
    Case,
    Party,
    family,
    pem,
    points,
    question,
    scope,
    unknown,
    usage,
)

PLACES = ["leaf", "issuer", "root"]


def purposes(*oids):
    return x509.ExtendedKeyUsage(oids), False


def path():
    keys = {
        "p384": ("ok", ec.generate_private_key(ec.SECP384R1())),
        "p521": ("ok", ec.generate_private_key(ec.SECP521R1())),
        "ed25519": ("ok", ed25519.Ed25519PrivateKey.generate()),
        "rsa2048": ("ok", rsa.generate_private_key(65537, 2048)),
        "rsa1024": ("algorithm", rsa.generate_private_key(65537, 1024)),
    }
    changes = {name: (expected, {"key": key}) for name, (expected, key) in keys.items()} | {
        "expired": ("expired", {"during": (-DAY, -1)}),
        "early": ("not_yet_valid", {"during": (1, DAY)}),
        "first-second": ("ok", {"during": (0, DAY)}),
        "last-second": ("ok", {"during": (-DAY, 0)}),
        "for-centuries": ("ok", {"during": (-DAY, 200_000 * DAY)}),
        "sha512": ("ok", {"digest": hashes.SHA512()}),
        "unknown-extension": ("ok", {"other": unknown(False)}),
        "unknown-critical": ("critical_extension", {"other": unknown(True)}),
    }
    for place, (name, (expected, change)) in itertools.product(PLACES, changes.items()):
        # An invalid root is rejected when the bundle is loaded, before any chain is validated.
        expected = "unsupported key size" if (place, name) == ("root", "rsa1024") else expected
        yield f"{place}-{name}", expected, question(family(**{place: change}))
    for place, purpose, oid in itertools.product(
        PLACES, ["client", "server"], ["CLIENT_AUTH", "SERVER_AUTH", "ANY_EXTENDED_KEY_USAGE"]
    ):
        parties = family(**{place: {"other": purposes(getattr(Usage, oid))}})
        yield (
            f"{place}-{oid}-for-{purpose}",
            "ok" if purpose.upper() in oid else "extended_key_usage",
            question(parties, purpose=purpose),
        )
    for place in PLACES[1:]:
        for name, expected, change in [
            ("no-ca", "basic_constraints", {"constraints": (x509.BasicConstraints(False, None), True)}),
            ("no-basic-constraints", "basic_constraints", {"constraints": None}),
            ("may-not-sign", "key_usage", {"usage": (usage("crl_sign"), True)}),
            ("no-key-usage", "ok", {"usage": None}),
        ]:
            yield f"{place}-{name}", expected, question(family(**{place: change}), profile="pkix")
    for limit, count in itertools.product(range(3), range(4)):
        parties = [Party("root", constraints=(x509.BasicConstraints(True, limit), True))]
        for number in range(count + 1):
            parties.insert(0, Party(number, parties[0], ca=number < count))
        yield f"{count}-issuers-of-{limit}", "ok" if count <= limit else "path_length", question(parties)
    yield "secp256k1", "algorithm", question(family(leaf={"key": ec.generate_private_key(ec.SECP256K1())}))
    yield "sha224", "algorithm", question(family(leaf={"digest": hashes.SHA224()}))

    (leaf, issuer, root), (_, twin, twin_root), other = family(), family(), Party("other")
    expired, crossed = Party("issuer", root, key=issuer.key, during=PAST), Party("root", other, key=root.key)
    for name, expected, chain, roots in [
        ("issuer-missing", "unknown_issuer", [leaf], [root]),
        ("own-root-in-chain", "unknown_issuer", [leaf, issuer, root], [other]),
        ("self-signed", "unknown_issuer", [Party("leaf", ca=False)], [root]),
        ("root-of-same-name", "signature", [leaf, issuer], [twin_root]),
        ("issuer-of-same-name", "signature", [leaf, twin], [twin_root]),
        ("both-roots", "ok", [leaf, issuer], [twin_root, root]),
        ("disorder", "ok", [leaf, other, twin, root, issuer, issuer], [root]),
        ("renewed-issuer", "ok", [leaf, expired, issuer], [root]),
        ("cross-signed", "ok", [leaf, issuer, crossed], [other]),
        ("issuer-as-anchor", "ok", [leaf], [issuer]),
        ("dead-end-first", "ok", [leaf, Party("issuer", other, key=issuer.key), issuer], [root]),
        ("cycle", "unknown_issuer", [leaf, issuer, Party("root", issuer, key=root.key)], [other]),
        ("signed-by-a-leaf", "basic_constraints", [Party("next", leaf, ca=False), leaf, issuer], [root]),
    ]:
        yield name, expected, question(chain, roots)

    def address(text):
        return x509.IPAddress(ipaddress.ip_network(text) if "/" in text else ipaddress.ip_address(text))

    # Whether the name satisfies the constraint, or None if that is undecidable.
    for kind, base, name, inside in [
        (URI, "example.org", API, True),
        (URI, "EXAMPLE.org", API, True),
        (URI, ".org", API, True),
        (URI, ".example.org", API, False),
        (URI, "ample.org", API, False),
        (URI, "example.org", "spiffe://a.example.org/api", False),
        (URI, "example.org", "https://example.org:1@evil.org/", None),
        (URI, "example.org", "urn:example.org", None),
        (x509.DNSName, "a.org", "a.org", True),
        (x509.DNSName, "a.org", "B.A.org", True),
        (x509.DNSName, "a.org", "ba.org", False),
        (x509.DNSName, "a.org", "*.a.org", True),
        (x509.DNSName, "b.a.org", "*.a.org", None),
        (x509.DNSName, "a.org", "a.org.", None),
        (x509.RFC822Name, "a.org", "x@a.org", True),
        (x509.RFC822Name, "y@a.org", "x@a.org", False),
        (address, "10.0.0.0/8", "10.1.2.3", True),
        (address, "10.0.0.0/8", "11.1.2.3", False),
        (address, "10.0.0.0/8", "::1", False),
    ]:
        for word, lists in [("permitted", ([kind(base)], None)), ("excluded", (None, [kind(base)]))]:
            parties = family(issuer={"other": (x509.NameConstraints(*lists), True)}, leaf={"names": [kind(name)]})
            expected = "ok" if inside == (word == "permitted") else "name_constraints"
            yield (
                f"{'ambiguous ' * (inside is None)}{name} {word} {base}",
                expected,
                question(parties, profile="pkix"),
            )


def spiffe():
    for path in ["/a", "/A/b-c_d.e", "/...", "/.a", "/" + "a" * 2027]:
        yield (
            f"valid {path[:20]}",
            "ok",
            question(family(leaf={"names": [URI("spiffe://example.org" + path), x509.DNSName("api")]})),
        )
    ends = [
        "",
        "/",
        "/a/",
        "//a",
        "/./a",
        "/a/..",
        "/a?b",
        "/a#b",
        "/a%41",
        "/a b",
        "/a\0",
        ":1/a",
        "/" + "a" * 2028,
    ]
    others = [
        "SPIFFE://example.org/a",
        "spiffe://Example.org/a",
        "spiffe:///a",
        "spiffe://a@example.org/a",
        "https://example.org/a",
    ]
    changes = {
        repr(uri[:40]): {"names": [URI(uri)]} for uri in ["spiffe://example.org" + end for end in ends] + others
    } | {
        "no-names": {"names": []},
        "dns-only": {"names": [x509.DNSName("api")]},
        "two-ids": {"names": [URI(API), URI(API + "2")]},
        "second-uri": {"names": [URI(API), URI("https://example.org")]},
        "ca": {"constraints": (x509.BasicConstraints(True, None), True)},
        "no-key-usage": {"usage": None},
        "cannot-sign": {"usage": (usage("key_agreement"), True)},
        "signs-certificates": {"usage": (usage("digital_signature", "key_cert_sign"), True)},
        "signs-crls": {"usage": (usage("digital_signature", "crl_sign"), True)},
    }
    for name, change in changes.items():
        yield f"invalid {name}", "spiffe_profile", question(family(leaf=change))
    parties = family()
    own, other = pem([parties[2].der]).encode(), pem([Party("other").der]).encode()
    yield "invalid issuer-without-key-usage", "key_usage", question(family(issuer={"usage": None}))
    yield (
        "invalid root-of-a-federated-domain",
        "trust_domain",
        question(parties, trust={"example.org": other, "partner.org": own}),
    )
    yield "invalid unexpected", "unexpected_id", question(parties, expect=[API + "2"])
    yield "valid expected", "ok", question(parties, expect=[API + "2", API])
    yield "valid root-in-two-bundles", "ok", question(parties, trust={"a.org": own, "example.org": own})


def crl():
    urls, flags = [f"http://{host}.invalid/crl" for host in "abc"], x509.ReasonFlags
    parties = leaf, issuer, root = family(leaf={"other": points(*urls)})
    reasons = [each for each in flags if each not in (flags.unspecified, flags.remove_from_crl)]
    scopes = {
        "all": ([], True),
        "leaves": ([scope(leaves=True)], True),
        "authorities": ([scope(authorities=True)], False),
        "other-point": ([scope("http://d.invalid/crl")], False),
        "critical": ([unknown(True)], False),
    }
    scopes |= {f"point-{number}": ([scope(url)], True) for number, url in enumerate(urls, 1)}
    times = {"current": CURRENT, "stale": PAST, "future": FUTURE}
    for (name, (more, applies)), time, lists in itertools.product(scopes.items(), times, [False, True]):
        expected = (
            "revoked" if applies and lists else "ok" if applies and time == "current" else "revocation_unknown"
        )
        crls = [issuer.crl(leaf if lists else root, during=times[time], more=more)]
        yield f"{name}-{time}-{'listed' if lists else 'unlisted'}", expected, question(parties, crls=crls)
    held = issuer.crl(leaf, reason=flags.certificate_hold)
    halves = [issuer.crl(more=[scope(reasons=part)]) for part in (reasons[:3], reasons[3:])]
    for name, expected, crls in [(each.name, "revoked", [issuer.crl(leaf, reason=each)]) for each in reasons] + [
        ("none", "revocation_unknown", []),
        ("of-the-root", "revocation_unknown", [root.crl(leaf)]),
        ("forged", "revocation_unknown", [Party("issuer").crl()]),
        ("forged-listed", "revocation_unknown", [Party("issuer").crl(leaf)]),
        ("half-of-the-reasons", "revocation_unknown", halves[:1]),
        ("both-halves", "ok", halves),
        (
            "listed-by-second-of-two",
            "revoked",
            [issuer.crl(more=[scope(urls[0])]), issuer.crl(leaf, more=[scope(urls[1])])],
        ),
        ("newer-lists", "revoked", [issuer.crl(), issuer.crl(leaf, number=2, during=(-60, DAY))]),
        ("newer-ends-hold", "ok", [held, issuer.crl(number=2, during=(-60, DAY))]),
        ("a-minute-early", "ok", [issuer.crl(during=(60, DAY))]),
    ]:
        yield name, expected, question(parties, crls=crls)
    for expected, crls in [("ok", [root.crl()]), ("revoked", [root.crl(issuer)]), ("revocation_unknown", [])]:
        yield f"issuer-{expected}", expected, question(parties, crls=crls + [issuer.crl()], leaf_only=False)

    parties = leaf, issuer, root = family(
        leaf={"other": points(*urls), "deltas": points(urls[0], kind=x509.FreshestCRL)}
    )
    held, removed = (
        issuer.crl(leaf, reason=flags.certificate_hold),
        issuer.crl(leaf, reason=flags.remove_from_crl, number=3, base=1),
    )
    for name, expected, crls in [
        ("delta-missing", "revocation_unknown", [issuer.crl()]),
        ("delta-of-the-same-time", "ok", [issuer.crl(number=2), issuer.crl(number=2, base=1)]),
        ("delta-outdated", "revocation_unknown", [issuer.crl(), issuer.crl(number=2, base=1, during=PAST)]),
        ("delta-lists", "revoked", [issuer.crl(), issuer.crl(leaf, number=2, base=1)]),
        ("delta-ends-hold", "ok", [held, removed]),
        ("delta-alone", "revocation_unknown", [issuer.crl(number=2, base=1)]),
        (
            "delta-of-later-base",
            "revoked",
            [held, issuer.crl(leaf, reason=flags.remove_from_crl, number=3, base=2)],
        ),
        ("delta-is-older", "revoked", [issuer.crl(leaf, reason=flags.certificate_hold, number=4), removed]),
        (
            "hold-in-delta-of-later-base",
            "revoked",
            [issuer.crl(), issuer.crl(leaf, reason=flags.certificate_hold, number=3, base=2)],
        ),
        ("delta-renews", "ok", [issuer.crl(during=PAST), issuer.crl(number=2, base=1)]),
    ]:
        yield name, expected, question(parties, crls=crls)
    parties = family(issuer={"usage": (usage("key_cert_sign"), True)})
    yield "issuer-may-not-sign", "revocation_unknown", question(parties, crls=[parties[1].crl()])


def responses():
    parties = leaf, issuer, root = family()

    def delegate(of, oid=Usage.OCSP_SIGNING, nocheck=(x509.OCSPNoCheck(), False), **more):
        return Party("responder", of, ca=False, other=oid and purposes(oid), nocheck=nocheck, **more)

    signers = {
        "issuer": issuer,
        "delegate": delegate(issuer),
        "expired-delegate": delegate(issuer, during=PAST),
        "root": root,
        "leaf": leaf,
        "delegate-of-root": delegate(root),
        "delegate-of-twin": delegate(Party("issuer")),
        "twin": Party("issuer"),
        "server": delegate(issuer, Usage.SERVER_AUTH),
        "any-usage": delegate(issuer, Usage.ANY_EXTENDED_KEY_USAGE),
    }
    times = {"current": CURRENT, "stale": PAST, "future": FUTURE}
    for name, status, time in itertools.product(signers, ["GOOD", "REVOKED", "UNKNOWN"], times):
        counts = name in ("issuer", "delegate")
        if counts or time == "current":
            expected = (
                "revoked"
                if counts and status == "REVOKED"
                else "ok"
                if counts and (status, time) == ("GOOD", "current")
                else "revocation_unknown"
            )
            yield (
                f"{name}-{status}-{time}",
                expected,
                question(parties, ocsp=[signers[name].response(leaf, status, times[time])]),
                leaf.request(),
            )
    good = issuer.response(leaf, attach=False)
    for name, accepted, response in [
        ("without-certificates", True, good),
        ("by-name", True, signers["delegate"].response(leaf, by="NAME")),
        ("delegate-missing", False, signers["delegate"].response(leaf, attach=False)),
        ("bit-flipped", False, good[:-1] + bytes([good[-1] ^ 1])),
        ("truncated", False, good[:-9]),
        ("other-serial", False, issuer.response(signers["server"])),
        ("no-next-update", True, issuer.response(leaf, during=(-60, None))),
        ("no-next-update-old", False, issuer.response(leaf, during=(-DAY, None))),
        ("unchecked-delegate", False, delegate(issuer, nocheck=None).response(leaf)),
        ("unknown-critical", False, issuer.response(leaf, more=[unknown(True)])),
    ] + [
        (each.name, False, ocsp.OCSPResponseBuilder.build_unsuccessful(each).public_bytes(DER))
        for each in list(ocsp.OCSPResponseStatus)[1:]
    ]:
        yield name, "ok" if accepted else "revocation_unknown", question(parties, ocsp=[response]), leaf.request()
    yield (
        "sha256",
        "ok",
        question(parties, ocsp=[issuer.response(leaf, digest=hashes.SHA256())]),
        leaf.request(digest=hashes.SHA256()),
    )
    for name, nonce in [("same", b"1" * 16), ("other", b"2" * 16), ("missing", None)]:
        response = issuer.response(leaf, more=[nonce and (x509.OCSPNonce(nonce), False)])
        yield (
            f"nonce-{name}",
            "ok" if name == "same" else "revocation_unknown",
            question(parties, ocsp=[response], nonce=b"1" * 16),
            leaf.request(b"1" * 16),
        )


def pkits():
    """NIST's Public Key Interoperability Test Suite. Each signed message has the certificates and CRLs of one test."""
    directory = pathlib.Path(cryptography_vectors.__file__).parent / "x509/PKITS_data"
    root = (directory / "certs/TrustAnchorRootCertificate.crt").read_bytes()
    for file in sorted(directory.glob("smime/Signed*.eml")):
        signature = email.message_from_bytes(file.read_bytes()).get_payload(1).get_payload(decode=True)
        fields = {
            field[0]: children(field) for field in children(children(children(signature)[1])[0]) if field[0] & 0x20
        }
        signer = children(children(fields[0x31][0])[1])
        chain = sorted(fields[0xA0], key=lambda each: children(children(each)[0])[3:0:-2] != signer)
        yield (
            file.stem.removeprefix("Signed"),
            None,
            {
                "at": 1_500_000_000,
                "trust": {"nist.test": pem([root]).encode()},
                "chain": chain,
                "crls": fields.get(0xA1, []),
                "revocation": "hard-fail",
                "profile": "pkix",
            },
        )


GROUPS = {"path": path, "spiffe": spiffe, "crl": crl, "ocsp": responses, "pkits": pkits}


def cases(group):
    return [Case(f"{group}/{name}", *rest) for name, *rest in GROUPS[group]()]
