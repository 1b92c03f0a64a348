# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes API server with etcd and the controllers that turn a StatefulSet into pods. It has no nodes, so no pod runs."""
import json
import os
import secrets
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Self

from tests.support.certificates import make_certificate
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

# Also named in install-server.sh.
PROGRAMS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/kubernetes-1.34.3/bin"


class ControlPlane(ExitStack):
    """Use in a `with` statement. Its programs get none of the user's environment, so they cannot find another cluster."""

    def __enter__(self) -> Self:
        super().__enter__()
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="sluice-kubernetes-")))
        self.processes: list[subprocess.Popen[bytes]] = []
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def start(self) -> None:
        port, token = reserve_port(), secrets.token_hex(16)
        etcd, peer = (f"http://127.0.0.1:{reserve_port()}" for _ in range(2))
        cert, key = make_certificate(self.directory, "server")
        (self.directory / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
        (self.directory / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{port}", "certificate-authority": cert}}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}))
        self.spawn("etcd", "--data-dir=etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}", f"--listen-peer-urls={peer}",
                   f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}")
        self.spawn("kube-apiserver", f"--etcd-servers={etcd}", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", f"--secure-port={port}",
                   "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24", "--token-auth-file=tokens.csv",
                   f"--tls-cert-file={cert}", f"--tls-private-key-file={key}", f"--service-account-key-file={cert}",
                   f"--service-account-signing-key-file={key}", "--service-account-issuer=https://127.0.0.1")
        wait_for(self.is_ready, "the API server", seconds=300, interval=1)
        self.spawn("kube-controller-manager", "--kubeconfig=kubeconfig", "--controllers=statefulset,serviceaccount,disruption",
                   "--leader-elect=false", "--secure-port=0")

    def spawn(self, program: str, *arguments: str) -> None:
        with (self.directory / "log").open("ab") as log:
            process = subprocess.Popen(["/usr/bin/setpriv", "--pdeathsig=KILL", PROGRAMS / program, *arguments], cwd=self.directory,
                                       env={"HOME": str(self.directory)}, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.processes.append(process)
        self.callback(process.wait)
        self.callback(process.kill)

    def is_ready(self) -> bool:
        if any(process.poll() is not None for process in self.processes):
            raise RuntimeError("the control plane exited:\n" + (self.directory / "log").read_text(errors="replace")[-4000:])
        return self.run("get", "--raw=/readyz").returncode == 0

    def run(self, *arguments: str, stdin: str = "") -> "subprocess.CompletedProcess[str]":
        return subprocess.run([PROGRAMS / "kubectl", "--kubeconfig=kubeconfig", *arguments], cwd=self.directory, env={"HOME": str(self.directory)},
                              input=stdin, capture_output=True, text=True, timeout=300, check=False)

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        """Returns the output of a command that must succeed without a warning."""
        done = self.run("--warnings-as-errors", *arguments, stdin=stdin)
        assert done.returncode == 0, f"kubectl {' '.join(arguments)}: {done.stderr}"
        return done.stdout

    def items(self, namespace: str, kind: str) -> dict[str, Any]:
        """By name."""
        return {item["metadata"]["name"]: item for item in json.loads(self.kubectl("-n", namespace, "get", kind, "-o", "json"))["items"]}
