"""Creates certificates, CRLs and OCSP responses, and validates them with Faultline and OpenSSL."""

import base64
import dataclasses
import datetime
import json
import ssl
import subprocess
import time

from clusters import command
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.x509 import ocsp

NOW, DAY = int(time.time()), 86_400
CURRENT, PAST, FUTURE = (-DAY, DAY), (-2 * DAY, -DAY), (DAY, 2 * DAY)
API = "spiffe://example.org/api"
URI, DER = x509.UniformResourceIdentifier, serialization.Encoding.DER


def moment(offset):
    return datetime.datetime.fromtimestamp(NOW + offset, datetime.timezone.utc)


def usage(*names):
    every = "digital_signature content_commitment key_encipherment data_encipherment key_agreement key_cert_sign crl_sign encipher_only decipher_only"
    return x509.KeyUsage(*(name in names for name in every.split()))


def unknown(critical):
    return x509.UnrecognizedExtension(x509.ObjectIdentifier("1.2.3.4"), b"\x05\x00"), critical


def points(*urls, kind=x509.CRLDistributionPoints):
    return kind([x509.DistributionPoint([URI(url)], None, None, None) for url in urls]), False


def scope(url=None, leaves=False, authorities=False, reasons=None):
    return x509.IssuingDistributionPoint(
        url and [URI(url)], None, leaves, authorities, reasons and frozenset(reasons), False, False
    ), True


class Party:
    """A key and its certificate.

    `extensions` overrides the default extensions by name: (value, critical) replaces one, and None omits it.
    """

    def __init__(
        self,
        name,
        issuer=None,
        ca=True,
        key=None,
        during=CURRENT,
        digest=hashes.SHA256(),
        names=[URI(API)],
        **extensions,
    ):
        self.key, self.name = (
            key or ec.generate_private_key(ec.SECP256R1()),
            x509.Name.from_rfc4514_string(f"CN={name}"),
        )
        self.issuer = issuer = issuer or self
        usual = {
            "constraints": (x509.BasicConstraints(ca, None), True),
            "usage": (usage("key_cert_sign", "crl_sign") if ca else usage("digital_signature"), True),
            "names": None if ca or not names else (x509.SubjectAlternativeName(names), False),
            "key": (x509.SubjectKeyIdentifier.from_public_key(self.key.public_key()), False),
            "issuer": (x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer.key.public_key()), False),
        }
        builder = x509.CertificateBuilder(
            issuer.name, self.name, self.key.public_key(), x509.random_serial_number(), *map(moment, during)
        )
        self.certificate = issuer.sign(builder, (usual | extensions).values(), digest)
        self.der = self.certificate.public_bytes(DER)

    def sign(self, builder, extensions, digest=hashes.SHA256()):
        for extension in filter(None, extensions):
            builder = builder.add_extension(*extension)
        return builder.sign(self.key, None if isinstance(self.key, ed25519.Ed25519PrivateKey) else digest)

    def crl(self, *revoked, reason=None, during=CURRENT, number=1, base=None, more=[]):
        builder = x509.CertificateRevocationListBuilder(self.name, *map(moment, during))
        for party in revoked:
            entry = x509.RevokedCertificateBuilder(party.certificate.serial_number, moment(-2 * DAY))
            builder = builder.add_revoked_certificate(
                (entry.add_extension(x509.CRLReason(reason), False) if reason else entry).build()
            )
        return self.sign(
            builder, [(x509.CRLNumber(number), False), base and (x509.DeltaCRLIndicator(base), True), *more]
        ).public_bytes(DER)

    def response(self, about, status="GOOD", during=CURRENT, digest=hashes.SHA1(), by="HASH", attach=True, more=[]):
        builder = ocsp.OCSPResponseBuilder().add_response(
            about.certificate,
            about.issuer.certificate,
            digest,
            ocsp.OCSPCertStatus[status],
            moment(during[0]),
            during[1] and moment(during[1]),
            moment(-2 * DAY) if status == "REVOKED" else None,
            None,
        )
        builder = builder.responder_id(ocsp.OCSPResponderEncoding[by], self.certificate)
        return self.sign(builder.certificates([self.certificate]) if attach else builder, more).public_bytes(DER)

    def request(self, nonce=None, digest=hashes.SHA1()):
        builder = ocsp.OCSPRequestBuilder().add_certificate(self.certificate, self.issuer.certificate, digest)
        return (builder.add_extension(x509.OCSPNonce(nonce), False) if nonce else builder).build().public_bytes(DER)


def family(root={}, issuer={}, leaf={}):
    """Returns a leaf, its issuer and the root."""
    root = Party("root", **root)
    issuer = Party("issuer", root, **issuer)
    return Party("leaf", issuer, ca=False, **leaf), issuer, root


def pem(values, label="CERTIFICATE"):
    return "".join(ssl.DER_cert_to_PEM_cert(value) for value in values).replace("CERTIFICATE", label)


def ask(questions):
    """Returns Faultline's response to each request. Even malformed requests must get a response."""
    lines = [json.dumps(each, default=lambda data: base64.b64encode(data).decode()) for each in questions]
    done = command("certs", "batch", input="".join(line + "\n" for line in lines))
    answers = [json.loads(line) for line in done.stdout.split("\n")[:-1]]
    assert len(answers) == len(lines), f"{done.stderr[:2000]}\n{lines[len(answers)]}"
    return answers


def openssl(*words):
    done = subprocess.run(
        ["openssl", *map(str, words)],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        timeout=60,
    )
    return done.returncode, done.stdout


@dataclasses.dataclass
class Case:
    name: str
    expected: str  # "ok", or the rule that rejects the chain
    question: dict
    request: bytes = None  # OCSP responses

    def by_openssl(self, directory):
        """Returns whether OpenSSL accepts this case."""
        question = self.question

        def file(name, content):
            (directory / name).write_bytes(content if isinstance(content, bytes) else content.encode())
            return directory / name

        trust = ["-no-CApath", "-no-CAstore", "-CAfile", file("roots", b"".join(question["trust"].values()))]
        words = ["-attime", question["at"], "-auth_level", 2, "-policy_check", "-policy", "2.5.29.32.0", *trust]
        if len(question["chain"]) > 1:
            words += ["-untrusted", file("others", pem(question["chain"][1:]))]
        if "purpose" in question:
            words += ["-purpose", "ssl" + question["purpose"]]
        if "crls" in question:
            words += [
                "-crl_check" if question.get("leaf_only") else "-crl_check_all",
                "-extended_crl",
                "-use_deltas",
            ]
            words += ["-CRLfile", file("crls", pem(question["crls"], "X509 CRL"))] * bool(question["crls"])
        if openssl("verify", *words, file("leaf", pem(question["chain"][:1])))[0] != 0:
            return False
        if "ocsp" not in question:
            return True
        words = [
            "ocsp",
            "-respin",
            file("response", question["ocsp"][0]),
            "-verify_other",
            directory / "others",
            *trust,
        ]
        digest = ocsp.load_der_ocsp_request(self.request).hash_algorithm.name
        code, text = openssl(
            *words, f"-{digest}", "-issuer", directory / "others", "-cert", directory / "leaf", "-no_nonce"
        )
        return (
            code == 0 and "leaf: good" in text and openssl(*words, "-reqin", file("request", self.request))[0] == 0
        )


def question(parties, roots=None, **more):
    """Builds a validation request. The last party is the root, unless `roots` is given."""
    chain, roots = (parties, roots) if roots else (parties[:-1], parties[-1:])
    checks = "crls" in more or "ocsp" in more or "fetch" in more
    return {
        "at": NOW,
        "chain": [each.der for each in chain],
        "trust": {"example.org": pem(each.der for each in roots).encode()},
        "revocation": "hard-fail" if checks else "off",
        "leaf_only": True,
    } | more
