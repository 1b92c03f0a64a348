# SPDX-License-Identifier: Apache-2.0
"""Makes throw-away NKeys and JWTs with the openssl tool."""
import base64
import binascii
import json
import subprocess

PREFIXES = {"operator": 14 << 3, "account": 0, "user": 20 << 3}
SEED_PREFIX = 18 << 3


def encode_key(data):
    return base64.b32encode(data + binascii.crc_hqx(data, 0).to_bytes(2, "little")).decode().rstrip("=")


def encode_part(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def openssl(*words):
    return subprocess.check_output(["openssl", *words])


class Key:
    def __init__(self, directory, kind):
        self.kind, self.path, prefix = kind, directory / f"{kind}.der", PREFIXES[kind]
        openssl("genpkey", "-algorithm", "ed25519", "-outform", "DER", "-out", self.path)
        self.public = encode_key(bytes([prefix]) + openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")[-32:])
        self.seed = encode_key(bytes([SEED_PREFIX | prefix >> 5, (prefix & 31) << 3]) + self.path.read_bytes()[-32:])

    def issue(self, subject, **claims):
        body = {"iss": self.public, "sub": subject.public, "nats": {"type": subject.kind, "version": 2, **claims}}
        text = ".".join(encode_part(json.dumps(part).encode()) for part in ({"typ": "JWT", "alg": "ed25519-nkey"}, body))
        unsigned = self.path.with_suffix(".txt")
        unsigned.write_text(text)
        return text + "." + encode_part(openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.path, "-in", unsigned))
