# SPDX-License-Identifier: Apache-2.0
"""What the adapters of the HTTP-based connectors share."""
import os
import urllib.error
import urllib.request
from pathlib import Path

from tests.support.catalogue import CACHE, PASSWORD, Json
from tests.support.ports import reserve_port
from tests.support.server import Server


def installed(path: str, system: str) -> Path:
    if not (CACHE / path).exists():
        raise RuntimeError(f"{CACHE / path} is missing; run tests/servers/{system}/install.sh")
    return CACHE / path


def request(method: str, url: str, body: str = "") -> str:
    message = urllib.request.Request(url, body.encode() or None, {"Content-Type": "application/json"}, method=method)
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(message, timeout=120) as response:
            return str(response.read().decode())
    except urllib.error.HTTPError as error:
        raise RuntimeError(f"{error}: {error.read()!r}") from None


def login(url: str) -> Json:
    return {"url": url, "username": "sluice", "password": PASSWORD}


class Nginx(Server):
    """Serves `locations` with basic authentication on `port`, and with mutual TLS on `tls_port`."""

    locations: str
    other_servers = ""

    def prepare(self) -> None:
        self.tls_port = reserve_port()
        (self.directory / "users").write_text(f"sluice:{{PLAIN}}{PASSWORD}\n")
        (self.directory / "nginx.conf").write_text(f"""
            daemon off; master_process off; pid nginx.pid; {"user root;" if os.geteuid() == 0 else ""}
            events {{}}
            http {{
                access_log off; client_max_body_size 0;
                {" ".join(f"{name}_temp_path temp;" for name in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))}
                server {{
                    listen 127.0.0.1:{self.port};
                    listen 127.0.0.1:{self.tls_port} ssl;
                    ssl_certificate {self.tls.cert}; ssl_certificate_key {self.tls.key};
                    ssl_client_certificate {self.tls.ca}; ssl_verify_client on;
                    auth_basic test; auth_basic_user_file users;
                    {self.locations}
                }}
                {self.other_servers}
            }}""")

    def command(self) -> list[object]:
        return [installed("debian-nginx/usr/sbin/nginx", "http"), "-e", "stderr", "-p", self.directory, "-c", self.directory / "nginx.conf"]

    def tls_settings(self, ca: str, path: str = "") -> Json:
        return login(f"https://127.0.0.1:{self.tls_port}{path}") | {"ca_file": ca, "cert_file": self.tls.client_cert, "key_file": self.tls.client_key}
