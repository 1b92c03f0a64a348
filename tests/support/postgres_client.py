# SPDX-License-Identifier: Apache-2.0
"""Runs an SQL script as `psql -XAtq -v ON_ERROR_STOP=1` does, but through libpq in this process.

Every script gets a new session. A kept session would block DROP DATABASE, miss ALTER DATABASE ... SET, and appear in pg_stat_activity.
"""
import contextlib
import ctypes
import functools
import os
import re
import socket
from collections.abc import Iterator, Mapping
from ctypes import c_char_p, c_int, c_void_p
from types import SimpleNamespace
from typing import Any

KEYWORDS = {"PGHOST": "host", "PGPORT": "port", "PGUSER": "user", "PGPASSWORD": "password", "PGCLIENTENCODING": "client_encoding"}
SUCCESS = range(3)  # PGRES_EMPTY_QUERY, PGRES_COMMAND_OK and PGRES_TUPLES_OK
NoticeProcessor = ctypes.CFUNCTYPE(None, c_void_p, c_char_p)

# These words change how psql splits a script, or what it reads and prints.
PSQL_WORDS = re.compile(r"\b(?:stdin|stdout|atomic|listen|standard_conforming_strings|client_encoding|set\s+names)\b", re.IGNORECASE)
TOKEN = re.compile(r"""
      (?P<blank> \s+ | --[^\n\r]* )
    | /\* (?: (?!/\*) . )*? \*/
    | [eE]' (?: [^'\\]+ | \\. | '' )*+ '
    | '[^']*' | "[^"]*"
    | (?P<tag> \$ (?: [A-Za-z_\x80-\U0010ffff] [\w\x80-\U0010ffff]* )? \$ ) .*? (?P=tag)
    | (?P<unknown> [eE]?' | ["\\] | /\* | \$(?!\d) | :['"{]?[A-Z] )  # unterminated text, a nested comment, a meta-command or a variable
    | [A-Za-z_\x80-\U0010ffff] [\w$\x80-\U0010ffff]* | \d+ | :: | .
    """, re.VERBOSE | re.DOTALL | re.ASCII)


class NeedsPsql(Exception):
    """Only psql can run this script. No statement has run."""


@functools.cache
def libpq() -> SimpleNamespace:
    # The calls that never block keep the GIL, because a busy thread would delay each cell of a result.
    blocking, instant = ctypes.CDLL("libpq.so.5"), ctypes.PyDLL("libpq.so.5")
    functions = SimpleNamespace()
    signatures: tuple[tuple[Any, ...], ...] = (
        (blocking, "connectdbParams", c_void_p, c_void_p, c_void_p, c_int), (blocking, "finish", None, c_void_p),
        (blocking, "sendQuery", c_int, c_void_p, c_char_p), (blocking, "getResult", c_void_p, c_void_p),
        (instant, "status", c_int, c_void_p), (instant, "socket", c_int, c_void_p),
        (instant, "errorMessage", c_char_p, c_void_p), (instant, "parameterStatus", c_char_p, c_void_p, c_char_p),
        (instant, "setNoticeProcessor", c_void_p, c_void_p, NoticeProcessor, c_void_p), (instant, "resultStatus", c_int, c_void_p),
        (instant, "ntuples", c_int, c_void_p), (instant, "nfields", c_int, c_void_p),
        (instant, "getvalue", c_char_p, c_void_p, c_int, c_int), (instant, "clear", None, c_void_p))
    for library, name, result, *arguments in signatures:
        function = library["PQ" + name]
        function.restype, function.argtypes = result, arguments
        setattr(functions, name, function)
    return functions


def split(script: str) -> list[str]:
    """Returns the statements. psql sends each in its own request, so they share no implicit transaction."""
    if PSQL_WORDS.search(script):
        raise NeedsPsql
    statements, start, depth = [], None, 0
    for token in TOKEN.finditer(script):
        if token.lastgroup == "unknown":
            raise NeedsPsql
        if start is None and token.lastgroup != "blank":
            start = token.start()
        depth = max(0, depth + (token[0] == "(") - (token[0] == ")"))
        if token[0] == ";" and not depth:
            statements.append(script[start:token.end()])
            start = None
    return statements if start is None else [*statements, script[start:].rstrip("\n")]


def disconnect(connection: int) -> None:
    """Waits for the backend to exit, so that the caller's next step finds none of the session's locks or temporary objects."""
    descriptor = libpq().socket(connection)
    if descriptor < 0:
        libpq().finish(connection)
        return
    with socket.socket(fileno=os.dup(descriptor)) as peer, contextlib.suppress(OSError):
        libpq().finish(connection)
        peer.settimeout(5)
        while peer.recv(4096):
            pass


@contextlib.contextmanager
def session(env: Mapping[str, str], database: str) -> Iterator[int]:
    if any(name.startswith("PG") for name in (*os.environ, *(env.keys() - KEYWORDS))):
        raise NeedsPsql  # libpq would read the variables of this process instead of `env`
    # `dbname` comes last, so that the parts of a URL override the others.
    settings = {KEYWORDS[name]: env[name] for name in KEYWORDS if name in env} | {"fallback_application_name": "psql", "dbname": database}
    names, values = ((c_char_p * (len(settings) + 1))(*(text.encode() for text in texts)) for texts in (settings, settings.values()))
    connection = libpq().connectdbParams(names, values, 1)
    try:
        if libpq().status(connection):
            raise RuntimeError(f"psql failed: psql: error: {libpq().errorMessage(connection).decode()}")
        if libpq().parameterStatus(connection, b"standard_conforming_strings") != b"on":
            raise NeedsPsql
        yield connection
    finally:
        disconnect(connection)


def execute(connection: int, statement: str) -> list[bytes] | None:
    """Returns a line for each row, or None after an error."""
    pq = libpq()
    lines: list[bytes] = []
    succeeded = pq.sendQuery(connection, statement.encode())
    while succeeded and (result := pq.getResult(connection)):
        succeeded = pq.resultStatus(result) in SUCCESS
        if columns := range(pq.nfields(result)):
            lines += (b"|".join([pq.getvalue(result, row, column) for column in columns]) for row in range(pq.ntuples(result)))
        pq.clear(result)
    return lines if succeeded else None


def run_script(env: Mapping[str, str], database: str, script: str) -> str:
    """Returns psql's output without the white space around it. The first error raises RuntimeError with the notices before it."""
    statements = split(script)
    output: list[bytes] = []
    notices: list[bytes] = []
    collect = NoticeProcessor(lambda _, notice: notices.append(notice))
    with session(env, database) as connection:
        libpq().setNoticeProcessor(connection, collect, None)
        for statement in statements:
            if (lines := execute(connection, statement)) is None:
                raise RuntimeError(f"psql failed: {b''.join([*notices, libpq().errorMessage(connection)]).decode()}")
            output += lines
    return re.sub(r"\r\n?", "\n", b"\n".join(output).decode()).strip()  # as a pipe in text mode does
