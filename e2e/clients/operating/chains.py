"""Certificate chains with an intermediate CA, as a company's own CA issues them."""

import ipaddress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from harness.ports import HOST

# The first and the last day of validity, counted from today.
Days = tuple[int, int]
LONG: Days = (-9, 365)


@dataclass
class Issued:
    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey

    @property
    def pem(self) -> bytes:
        return self.certificate.public_bytes(serialization.Encoding.PEM)

    def key_pem(self, passphrase: bytes = b"") -> bytes:
        encryption = serialization.BestAvailableEncryption(passphrase) if passphrase else serialization.NoEncryption()
        return self.key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption)

    def save(self, directory: Path, *chain: "Issued") -> tuple[Path, Path]:
        """The files of the chain and of the key."""
        directory.mkdir(exist_ok=True)
        (directory / "tls.crt").write_bytes(b"".join(each.pem for each in (self, *chain)))
        (directory / "tls.key").touch(0o600)
        (directory / "tls.key").write_bytes(self.key_pem())
        return directory / "tls.crt", directory / "tls.key"


def issue(name: str, issuer: Issued | None = None, days: Days = LONG, is_ca: bool = False) -> Issued:
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    certificate = (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer.certificate.subject if issuer else subject)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now + timedelta(days[0]))
        .not_valid_after(now + timedelta(days[1]))
        .add_extension(x509.BasicConstraints(is_ca, None), critical=True)
        .add_extension(x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(HOST))]), critical=False)
        .sign(issuer.key if issuer else key, hashes.SHA256())
    )
    return Issued(certificate, key)


def chain(root: Issued, leaf: Days = LONG, middle: Days = LONG) -> tuple[Issued, Issued]:
    """A server's certificate and its intermediate CA."""
    intermediate = issue("middle", root, middle, is_ca=True)
    return issue("leaf", intermediate, leaf), intermediate
