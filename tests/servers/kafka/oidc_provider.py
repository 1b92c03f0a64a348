# SPDX-License-Identifier: Apache-2.0
"""A token endpoint on loopback. The broker verifies its tokens."""
import base64
import json
import subprocess
import time

from tests.support.quiet_server import QuietHandler, QuietServer

CLIENT_SECRET = "client-secret-of-the-test"


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class SigningKey:
    def __init__(self, folder):
        self.file, self.jwks = folder / "oidc.key", folder / "jwks.json"
        self.file.write_bytes(subprocess.check_output(["openssl", "genrsa", "2048"]))
        modulus = subprocess.check_output(["openssl", "rsa", "-in", self.file, "-noout", "-modulus"], text=True).split("=")[1]
        self.jwks.write_text(json.dumps({"keys": [{"kty": "RSA", "kid": "test", "n": base64url(bytes.fromhex(modulus)), "e": "AQAB"}]}))

    def token(self, expires, audience="kafka"):
        claims = {"sub": "oidc-client", "aud": audience, "iat": int(time.time()), "exp": expires}
        signed = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "test"}, claims))
        return f"{signed}.{base64url(subprocess.check_output(['openssl', 'dgst', '-sha256', '-sign', self.file], input=signed.encode()))}"


class OidcProvider(QuietServer):
    """`expiries` lists when each issued token expires. While `down` is true, it answers 503."""

    def __init__(self, key, lifetime):
        self.expiries, self.down = [], False
        provider = self

        class Handler(QuietHandler):
            def do_POST(self):
                form = self.read_body().decode()
                if provider.down:
                    return self.answer(503)
                if self.headers["Authorization"] != "Basic " + base64.b64encode(f"sluice:{CLIENT_SECRET}".encode()).decode():
                    return self.answer(401)
                expires = int(time.time()) + lifetime + 1
                body = json.dumps({"access_token": key.token(expires, "kafka" if "scope=kafka" in form else "other"), "expires_in": lifetime})
                provider.expiries.append(expires)
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                return self.wfile.write(body.encode())

        super().__init__(Handler)

    def settings(self, secret=CLIENT_SECRET, scope="kafka"):
        return f'oauth2 = {{ token_url = "{self.url}", client_id = "sluice", client_secret = "{secret}", scope = "{scope}" }}\n'
