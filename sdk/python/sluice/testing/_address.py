# SPDX-License-Identifier: Apache-2.0
"""Puts a FaultProxy between a connector and the server that its configuration names."""
import contextlib
import copy
import re
from collections.abc import Iterator
from typing import Any

from .proxy import FaultProxy

_ADDRESS = re.compile(r"(?:[\w+.:-]+://)?(?:[^/?#]*@)?(?P<host>[\w.-]+|\[[\da-fA-F:]+\]):(?P<port>\d+)(?=$|[/?#;])")
_KEYWORDS = re.compile(r"(?=.*\bhost=(?P<host>[\w.:-]+))(?=.*\bport=(?P<port>\d+))")  # as in libpq


def _proxy_host(host: str) -> str:
    return host if host == "localhost" else "127.0.0.1"  # a certificate may name localhost


@contextlib.contextmanager
def proxied(config: dict[str, Any], setting: str) -> Iterator[tuple[FaultProxy, dict[str, Any]]]:
    """Yields the proxy, and a copy of `config` that leads to it. `setting` is a dotted path, which may index a list."""
    config = copy.deepcopy(config)
    value: Any = config
    try:
        for name in setting.split("."):
            parent, key = value, int(name) if isinstance(value, list) else name
            value = parent[key]
    except (LookupError, TypeError, ValueError):
        raise AssertionError(f'server_setting is "{setting}", but config() has no such key; name the setting with the address of the server') from None
    if type(value) is int:
        host = parent["host"] if "host" in parent else "127.0.0.1"
        with FaultProxy(host, value) as proxy:
            parent[key] = proxy.port
            if "host" in parent:
                parent["host"] = _proxy_host(host)
            yield proxy, config
    elif isinstance(value, str) and (found := _ADDRESS.match(value) or _KEYWORDS.match(value)):
        with FaultProxy(found["host"].strip("[]"), int(found["port"])) as proxy:
            for (start, end), text in sorted([(found.span("host"), _proxy_host(found["host"])), (found.span("port"), str(proxy.port))], reverse=True):
                value = value[:start] + text + value[end:]
            parent[key] = value
            yield proxy, config
    else:
        raise AssertionError(f'the setting "{setting}" must hold one address with a port: a URL, "HOST:PORT", "host=HOST port=PORT" or a port number')
