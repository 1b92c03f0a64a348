# SPDX-License-Identifier: Apache-2.0
"""Certificates for the TLS servers and clients that tests start."""
import subprocess


def make_certificate(folder: str, name: str, password: str | None = None) -> tuple[str, str]:
    """Writes a self-signed NAME.pem for 127.0.0.1 and NAME.key, and returns their paths."""
    cert, key = f"{folder}/{name}.pem", f"{folder}/{name}.key"
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-days", "2", "-subj", f"/CN={name}"]
    command += ["-addext", "subjectAltName=IP:127.0.0.1", "-out", cert, "-keyout", key]
    command += ["-passout", f"pass:{password}"] if password else ["-nodes"]
    subprocess.run(command, check=True, capture_output=True)
    return cert, key
