# SPDX-License-Identifier: Apache-2.0
"""A real daemon in a directory of its own: its files, its process, its HTTP API and its command line."""
import contextlib
import fcntl
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from tests.support.waiting import wait_for

Word = str | Path


class ApiError(Exception):
    """A response with an error status. `problem` is its JSON body."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"{status} {text}")
        self.status = status
        self.problem: dict[str, Any] = json.loads(text) if text.startswith("{") else {}
        self.code = self.problem.get("code")


UNAVAILABLE = (OSError, http.client.HTTPException, ApiError)


class Daemon:
    """Starts and stops any number of times on the same data directory. A `with` statement calls remove()."""

    cwd: Path | None = None  # if set, commands run there and find sluice.toml without --config
    api_socket: Path | None = None  # if set, requests use this Unix socket

    def __init__(self, build: Word, connectors: Mapping[str, str] | None = None, settings: str = "", *, root: Word | None = None,
                 http_settings: str = "", runtime_dir: str | None = "run") -> None:
        """`connectors` maps keys to connector files. `settings` precedes [http] in sluice.toml. A `runtime_dir` of None is the daemon's default."""
        self.build = Path(os.path.abspath(build))
        self.root = Path(os.path.abspath(root or tempfile.mkdtemp(prefix="sluice-daemon-")))
        self.config, self.data, self.log_path = self.root / "sluice.toml", self.root / "data", self.root / "daemon.log"
        self.prefix: list[str] = []  # precedes the daemon's command at every start
        self.process: subprocess.Popen[bytes] | None = None
        self.log_start = 0
        (self.root / "connectors.d").mkdir(parents=True, exist_ok=True)
        self.write_config(settings, http_settings, runtime_dir)
        self.deploy_all(connectors or {})

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        if failure and self.process:
            print(f"end of the daemon's log:\n{self.log_tail()}", file=sys.stderr)
        self.remove()

    def remove(self) -> None:
        if self.running():
            self.kill()
        shutil.rmtree(self.root)

    # Files

    def write_config(self, settings: str, http_settings: str, runtime_dir: str | None) -> None:
        lines = ['data_dir = "data"', runtime_dir and f'runtime_dir = "{runtime_dir}"', settings,
                 "[http]", 'address = "127.0.0.1:0"', http_settings,
                 "[plugins]", f"path = [{json.dumps(str(self.build / 'plugins'), ensure_ascii=False)}]"]
        self.write("sluice.toml", "".join(f"{line}\n" for line in lines if line))

    def write(self, name: str, text: str) -> None:
        (self.root / name).write_text(text, encoding="utf-8")

    def read(self, name: str) -> str:
        return (self.root / name).read_text(encoding="utf-8", errors="replace")

    def deploy(self, key: str, text: str) -> None:
        """Writes a connector file that only its owner can read, because it may hold a password."""
        (self.root / f"connectors.d/{key}.toml").touch(0o600)
        self.write(f"connectors.d/{key}.toml", text)

    def deploy_all(self, connectors: Mapping[str, str]) -> None:
        for key, text in connectors.items():
            self.deploy(key, text)

    def log(self, start: int = 0) -> str:
        """The output of all starts."""
        return self.log_path.read_bytes()[start:].decode(errors="replace") if self.log_path.exists() else ""

    def latest_log(self) -> str:
        """The output since the latest start."""
        return self.log(self.log_start)

    def log_tail(self, size: int = 4000) -> str:
        return self.log(-size)

    def wait_for_log(self, text: str) -> None:
        wait_for(lambda: text in self.latest_log(), f"the daemon to log {text!r}", interval=0.01)

    # Process

    @property
    def program(self) -> Path:
        return self.build / "bin/sluice"

    def command_line(self, *words: Word) -> list[Word]:
        return [self.program, *words] if self.cwd else [self.program, *words, "--config", self.config]

    def _environment(self, added: Mapping[str, str] | None) -> dict[str, str]:
        """Has its own state directory, where Sluice remembers jobs by their names."""
        return {"XDG_STATE_HOME": str(self.root / ".state"), **os.environ, **(added or {})}

    def spawn(self, *arguments: Word, wrapper: Sequence[Word] = (), environment: Mapping[str, str] | None = None,
              stderr: int | None = None) -> "subprocess.Popen[bytes]":
        """Runs `sluice run` in a new session and does not wait. `stderr` is a descriptor that replaces the log file."""
        # Ends the daemon with the test. The kernel sends the signal when the parent thread ends, so only the main thread can use it.
        guard = ["setpriv", "--pdeathsig=KILL"] if threading.current_thread() is threading.main_thread() else []
        if not self.api_socket:
            (self.data / "http.port").unlink(missing_ok=True)  # another process may have that port by now
        with self.log_path.open("ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen([*guard, *self.prefix, *wrapper, *self.command_line("run", *arguments)],
                                            cwd=self.cwd, env=self._environment(environment), stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=stderr or log, start_new_session=True)
        return self.process

    def start(self, *arguments: Word, wrapper: Sequence[Word] = ()) -> Self:
        """Spawns the daemon and waits until it is ready. Raises AssertionError if it exits."""
        process = self.spawn(*arguments, wrapper=wrapper)
        wait_for(lambda: not self.running() or self.is_ready(), "a ready daemon")
        assert self.running(), f"the daemon exited with {process.returncode}:\n{self.latest_log()}"
        return self

    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def is_ready(self) -> bool:
        try:
            return self.http("GET", "/ready")[0] == 200
        except UNAVAILABLE:
            return False

    def stop(self, signal_number: int = signal.SIGTERM, seconds: float = 90) -> int:
        """Signals the process and returns its exit status."""
        assert self.process
        self.process.send_signal(signal_number)
        return self.process.wait(seconds)

    def kill(self) -> None:
        """Sends SIGKILL to the daemon, its wrapper and its children, and waits until the data directory is free."""
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
            wait_for(self.unlocked, "the end of the killed daemon")

    def signal_wrapped(self, signal_number: int) -> None:
        """Signals the daemon itself when `process` is a wrapper such as strace."""
        os.kill(int(self.read("data/LOCK").split()[0]), signal_number)

    def unlocked(self) -> bool:
        try:
            with (self.data / "LOCK").open("rb") as file:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except FileNotFoundError:
            return True
        except BlockingIOError:
            return False
        return True

    # HTTP API

    def port(self, listener: str = "http") -> int:
        """0 until the daemon listens."""
        try:
            return int((self.data / f"{listener}.port").read_text())
        except (FileNotFoundError, ValueError):
            return 0

    def http(self, method: str, path: str, body: str | bytes | None = None, headers: Mapping[str, str] | None = None,
             host: str = "localhost") -> tuple[int, dict[str, str], str]:
        """Sends only these headers, Host and Content-Length. Returns the status, the headers and the body."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port(), timeout=45)) as connection:
            if self.api_socket:
                connection.sock = socket.socket(socket.AF_UNIX)
                connection.sock.settimeout(connection.timeout)
                connection.sock.connect(str(self.api_socket))
            connection.putrequest(method, path, skip_host=True, skip_accept_encoding=True)
            connection.putheader("Host", host)
            for name, value in (headers or {}).items():
                connection.putheader(name, value)
            payload = body.encode() if isinstance(body, str) else body
            if payload is not None:
                connection.putheader("Content-Length", str(len(payload)))
            connection.endheaders(payload)
            response = connection.getresponse()
            return response.status, dict(response.getheaders()), response.read().decode()

    def http_post(self, path: str, body: str | bytes = "{}", content_type: str = "application/json") -> tuple[int, dict[str, str], str]:
        return self.http("POST", path, body, {"Content-Type": content_type, "X-Sluice-Request": "test"})

    def request(self, method: str, path: str, body: str | bytes | None = None) -> str:
        """Returns the body or raises ApiError. A path without a leading slash is relative to /api/v1/."""
        status, _, text = self.http(method, path if path.startswith("/") else f"/api/v1/{path}", body,
                                    {"Content-Type": "application/json", "X-Sluice-Request": "test"})
        if status >= 300:
            raise ApiError(status, text)
        return text

    def get(self, path: str) -> Any:
        return json.loads(self.request("GET", path))

    def post(self, path: str, **fields: object) -> Any:
        return json.loads(self.request("POST", path, json.dumps(fields)))

    def status(self, key: str) -> Any:
        return self.get(f"connectors/{key}")

    def delivered(self, key: str) -> int:
        return sum(partition["accounting"]["delivered"] for partition in self.status(key)["partitions"])

    def serving(self, keys: Iterable[str], also: Sequence[str] = ()) -> bool:
        """Whether each of these connectors runs, or is in one of the states `also`."""
        try:
            return all(self.status(key)["state"] in ("running", "stalled", *also) for key in keys)
        except UNAVAILABLE:
            return False

    # Command line

    def run(self, *words: Word, stdin: str | bytes | None = None, environment: Mapping[str, str] | None = None) -> tuple[int, str, str]:
        """Returns the exit code, stdout and stderr."""
        done = subprocess.run(self.command_line(*words), cwd=self.cwd, env=self._environment(environment), capture_output=True,
                              input=stdin.encode() if isinstance(stdin, str) else stdin or b"", timeout=600, check=False)
        return done.returncode, done.stdout.decode(), done.stderr.decode()

    def command(self, *words: Word, stdin: str | bytes | None = None) -> str:
        """Returns the stdout of a command that must succeed."""
        code, out, err = self.run(*words, stdin=stdin)
        assert code == 0, f"{words} exited with {code}\n{out[-4000:]}{err}"
        return out

    def seek(self, key: str, *words: Word) -> None:
        """A seek restarts the connector, and is refused until an earlier restart has ended."""
        def is_accepted() -> bool:
            code, out, err = self.run("connector", "seek", key, *words)
            assert code == 0 or "[pipeline.busy]" in err, f"the seek exited with {code}\n{out}{err}"
            return code == 0

        wait_for(is_accepted, f"{key} to accept a seek")

    def run_json(self, *words: Word, stdin: str | bytes | None = None) -> Any:
        return json.loads(self.command(*words, "--json", stdin=stdin))

    def cli(self, *words: Word, code: int = 0, stdin: str | None = None) -> str:
        """Returns stdout and stderr of a command that must exit with `code`."""
        found, out, err = self.run(*words, stdin=stdin)
        assert found == code, f"{self.root.name}: {words} exited with {found}\n{out}{err}"
        return out + err

    def output(self, *words: Word) -> str:
        """Returns stdout and stderr, whatever the exit code."""
        return "".join(self.run(*words)[1:])
