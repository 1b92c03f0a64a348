# SPDX-License-Identifier: Apache-2.0
"""Certificates for the TLS servers and clients that tests start."""
import subprocess
from pathlib import Path


def write_certificate(cert: str | Path, key: str | Path, name: str, *options: str, hosts: str = "IP:127.0.0.1", password: str | None = None) -> None:
    """Writes a key and a certificate with the common name `name`. It is self-signed unless `options` for `openssl req` name a CA."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", f"/CN={name}",
                    "-out", cert, "-keyout", key, *options, *(["-addext", f"subjectAltName={hosts}"] if hosts else []),
                    *(["-passout", f"pass:{password}"] if password else ["-nodes"])], check=True, capture_output=True)


def make_certificate(folder: str | Path, name: str, password: str | None = None) -> tuple[str, str]:
    """Writes a self-signed NAME.pem for 127.0.0.1 and NAME.key, and returns their paths."""
    cert, key = f"{folder}/{name}.pem", f"{folder}/{name}.key"
    write_certificate(cert, key, name, password=password)
    return cert, key


class Certificates:
    """Paths of PEM files. `ca` signed the server's (127.0.0.1, localhost) and the client's (CN=sluice) certificates; `other_ca` signed none."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.ca, ca_key, _ = self.issue("ca", "-addext", "keyUsage=critical,keyCertSign,cRLSign")  # Python's ssl module requires it
        self.other_ca, _, _ = self.issue("other-ca")
        leaf = ("-CA", self.ca, "-CAkey", ca_key, "-addext", "basicConstraints=CA:FALSE")
        self.cert, self.key, self.cert_and_key = self.issue("localhost", *leaf, hosts="IP:127.0.0.1,DNS:localhost")
        self.client_cert, self.client_key, self.client_cert_and_key = self.issue("sluice", *leaf)

    def issue(self, name: str, *options: str, hosts: str = "") -> tuple[str, str, str]:
        cert, key, both = (self.directory / f"{name}.{suffix}" for suffix in ("crt", "key", "pem"))
        write_certificate(cert, key, name, *options, hosts=hosts)
        both.write_text(cert.read_text() + key.read_text())
        return str(cert), str(key), str(both)
