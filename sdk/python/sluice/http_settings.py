# SPDX-License-Identifier: Apache-2.0
"""The settings of HttpApi. They have the names and rules of the C++ SDK's."""
import re
import urllib.parse
from datetime import timedelta
from pathlib import Path

from .errors import ConfigError
from .json_response import RESPONSE_BYTES_MAX
from .pages import PagingSettings
from .retries import RetryPolicy
from .settings import Secret, Settings, Size, setting

_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
_NO_SECRET = Secret()


def origin_of(url: str) -> str:
    """Returns "scheme://host:port" in lower case. Raises ValueError, which does not quote the URL."""
    if re.search(r"[\x00-\x20\x7f]", url):
        raise ValueError("it contains a space or a control character")
    try:
        parts = urllib.parse.urlsplit(url)
        host, port = parts.hostname, parts.port
    except ValueError:
        raise ValueError("its host or port is malformed") from None
    if not host:
        raise ValueError("it has no host")
    return f"{parts.scheme}://{host}:{port or (443 if parts.scheme == 'https' else 80)}"


def _require(holds: object, pointer: str, text: str) -> None:
    if not holds:
        raise ConfigError(pointer, text)


def _validate_url(pointer: str, url: str, schemes: tuple[str, ...] = ("http://", "https://")) -> None:
    _require(url.startswith(schemes), pointer, f"the URL must start with {' or '.join(schemes)}")
    try:
        origin_of(url)
    except ValueError as error:
        raise ConfigError(pointer, f"the URL is invalid: {error}") from None


class OauthSettings(Settings):
    """The `[plugin_config.oauth2]` table."""

    token_url: str = setting("URL of the token endpoint.", default="")
    client_id: str = setting("Client ID.", default="")
    client_secret: Secret = setting("Client secret.", default=_NO_SECRET)
    scope: str = setting("Scopes to request, separated by spaces.", default="")
    parameters: dict[str, str] = setting("Extra form fields, such as `audience`.", default={})
    credentials_in_body: bool = setting("Send the ID and secret as form fields instead of basic authentication.", default=False)
    refresh_token: Secret = setting("Selects the refresh grant. Sluice stores the tokens that replace this one.", default=_NO_SECRET)

    def validate(self) -> None:
        if self.refresh_token:
            _require(self.token_url and self.client_id, "", "oauth2.refresh_token needs token_url and client_id")
            _require(not _CONTROL.search(self.refresh_token.reveal()), "/refresh_token", "the value contains a line break")
        else:
            _require(bool(self.token_url) == bool(self.client_id) == bool(self.client_secret), "", "oauth2 needs token_url, client_id and client_secret")
        _require(not self.scope or "scope" not in self.parameters, "/scope", "set either scope or parameters.scope")
        if self.token_url:
            _validate_url("/token_url", self.token_url)


class HttpTlsSettings(Settings):
    """The `[plugin_config.tls]` table."""

    ca_file: Path | None = setting("PEM file of CA certificates to trust instead of the system's.", default=None)
    cert_file: Path | None = setting("PEM file with the client certificate chain, for mutual TLS.", default=None)
    key_file: Path | None = setting("PEM file with the client's private key, if cert_file does not contain it.", default=None)
    key_password: Secret = setting("Password of an encrypted private key.", default=_NO_SECRET)

    def validate(self) -> None:
        _require(self.cert_file or not self.key_file, "/key_file", "key_file requires cert_file")
        _require(self.cert_file or not self.key_password, "/key_password", "key_password requires cert_file")


class HttpApiSettings(Settings):
    """Use it as a connector's settings, or derive from it. A subclass with its own `validate` must call this one."""

    url: str = setting("Base URL of the API.")
    max_response_size: Size = setting("Maximum response body.", default=Size(RESPONSE_BYTES_MAX), min=Size(1 << 10), max=Size(256 << 20))
    max_requests_per_second: float = setting("Request limit, such as 0.5 for 30 a minute. Requests are spaced evenly. 0 means unlimited.",
                                             default=0.0, min=0, max=1_000_000)
    token: Secret = setting("Fixed bearer token.", default=_NO_SECRET)
    oauth2: OauthSettings = setting("OAuth2 login with client credentials or a refresh token.", default=OauthSettings())
    username: str = setting("User for HTTP basic authentication.", default="")
    password: Secret = setting("Password of that user.", default=_NO_SECRET)
    headers: dict[str, Secret] = setting("Extra request headers.", default={})
    connect_timeout: timedelta = setting("Timeout for DNS lookup, TCP connect and TLS handshake together.", default=timedelta(seconds=10),
                                         min=timedelta(milliseconds=10), max=timedelta(hours=1))
    timeout: timedelta = setting("Timeout for a whole request, including the response.", default=timedelta(seconds=30),
                                 min=timedelta(milliseconds=10), max=timedelta(hours=1))
    tls: HttpTlsSettings = setting("TLS settings.", default=HttpTlsSettings())
    proxy: Secret = setting("Proxy URL (http, https, socks5 or socks5h), with user:password@ if needed. Proxy environment variables are ignored.",
                            default=_NO_SECRET)
    proxy_ca_file: Path | None = setting("Like tls.ca_file, for the certificate of an https:// proxy.", default=None)
    connect: RetryPolicy = setting("Retries of the connectivity check.", default=RetryPolicy())

    def validate(self) -> None:
        _validate_url("/url", self.url)
        if "@" in urllib.parse.urlsplit(self.url).netloc or "#" in self.url:
            raise ConfigError("/url", "the URL contains credentials or a fragment", hint="use the username and password keys, and write # as %23")
        if self.proxy:
            _validate_url("/proxy", self.proxy.reveal(), ("http://", "https://", "socks5://", "socks5h://"))
        _require(not self.proxy_ca_file or self.proxy.reveal().startswith("https://"), "/proxy_ca_file", "proxy_ca_file requires an https:// proxy")
        for name, value in self.headers.items():
            _require(re.fullmatch(r"[\w!#$%&'*+.^`|~-]+", name, re.ASCII), "/headers", f'"{name}" is not a valid HTTP header name')
            _require(not _CONTROL.search(value.reveal()), f"/headers/{name}", f"the value of the header {name} has a line break or another control character")
            _require(name.lower() not in ("content-length", "content-encoding", "transfer-encoding"), "/headers", f"the connector sets the header {name} itself")
        _require(":" not in self.username, "/username", "basic authentication allows no colon in a user name")
        _require(self.username or not self.password, "/password", "password requires username")
        _require(not _CONTROL.search(self.token.reveal()), "/token", "the value contains a line break")
        logins = [key for key, value in (("oauth2", self.oauth2.token_url), ("token", self.token), ("username", self.username)) if value]
        if len(logins) > 1:
            raise ConfigError(f"/{logins[0]}", f"set either {logins[0]} or {logins[1]}")
        if logins and "authorization" in map(str.lower, self.headers):
            raise ConfigError("/headers", f"set either an Authorization header or {logins[0]}")


class PagedApiSettings(PagingSettings, HttpApiSettings):
    """The settings of a PagedSource that uses HttpApi."""
