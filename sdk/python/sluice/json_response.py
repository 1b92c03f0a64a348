# SPDX-License-Identifier: Apache-2.0
"""Reads the response of a JSON API. A response of the wrong shape raises ConnectorError, so an error page is never taken for an empty page."""
from collections.abc import Mapping
from typing import Any, NoReturn

from ._lenient_json import lenient_json
from .errors import ConnectorError
from .exact_json import from_json_with_nan
from .http_errors import not_json_error
from .pages import PageTooLarge

RESPONSE_BYTES_MAX = 16 << 20


class _MissingMember(ConnectorError, KeyError):
    __str__ = ConnectorError.__str__


def _raise_wrong_shape(value: object, expected: str, kind: type[ConnectorError] = ConnectorError) -> NoReturn:
    raise kind("http.invalid_response", f"expected {expected}, got {lenient_json(value)[:200].decode(errors='replace')}",
               hint="the API returned an error with a success status, or its format has changed")


class _JsonObject(dict[str, Any]):
    headers: Any
    url: str

    def __missing__(self, name: str) -> NoReturn:
        _raise_wrong_shape(self, f'the member "{name}"', _MissingMember)


class _JsonArray(list[Any]):
    headers: Any
    url: str

    def __getitem__(self, index: Any) -> Any:
        if isinstance(index, str):
            _raise_wrong_shape(self, f'an object with the member "{index}"')
        return super().__getitem__(index)

    def get(self, name: str, _default: object = None) -> NoReturn:
        _raise_wrong_shape(self, f'an object with the member "{name}"')


def parse_json_response(body: bytes, headers: Any, url: str) -> Any:
    """Returns a dict or a list that also has the attributes `headers` and `url`."""
    try:
        value = from_json_with_nan(body)  # only the item that holds one becomes a dead letter
    except (ValueError, RecursionError) as error:
        raise not_json_error(body, error) from None
    if not isinstance(value, dict | list):
        _raise_wrong_shape(value, "an object or an array")
    response = _JsonObject(value) if isinstance(value, dict) else _JsonArray(value)
    response.headers, response.url = headers, url
    return response


def require_array(value: Any, name: str = "") -> list[Any]:
    """Returns the member `name` of `value`, or `value` itself without a name. Raises ConnectorError unless it is a list."""
    member = value if not name else value.get(name) if isinstance(value, Mapping) else None
    if not isinstance(member, list):
        _raise_wrong_shape(value, f'an array in "{name}"' if name else "an array")
    return member


def read_json(response: Any) -> Any:
    """Reads a response of `urlopen`, and returns what `HttpApi.get_json` would. Raises ConnectorError unless it is a JSON object or array."""
    body = response.read(RESPONSE_BYTES_MAX + 1)
    if len(body) > RESPONSE_BYTES_MAX:
        raise PageTooLarge("http.invalid_response", f"the response is longer than {RESPONSE_BYTES_MAX} bytes", hint="request smaller pages")
    return parse_json_response(body, response.headers, response.url)


def urlopen(request: Any, *, timeout: float = 30) -> Any:
    """`urllib.request.urlopen` without redirects, which would forward credentials and turn a POST into a GET that looks like a delivery."""
    import urllib.request

    class NoRedirects(urllib.request.HTTPRedirectHandler):
        def redirect_request(self, *_arguments: object, **_keywords: object) -> None:
            return None

    return urllib.request.build_opener(NoRedirects).open(request, timeout=timeout)
