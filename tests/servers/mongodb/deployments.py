# SPDX-License-Identifier: Apache-2.0
"""A replica set of three members and a sharded cluster, by default without logins, and backups of their files."""
import contextlib
import os
import shutil
import signal
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pymongo
from pymongo.errors import PyMongoError

from tests.servers.mongodb.adapter import PROGRAMS
from tests.support.server import Server
from tests.support.waiting import wait_for


class Process(Server):
    def __init__(self, directory: Path, words: Sequence[object]) -> None:
        super().__init__(directory)
        (directory / "data").mkdir()
        self.words = words
        self.address = f"127.0.0.1:{self.port}"

    def command(self) -> Sequence[object]:
        return [*self.words, "--bind_ip=127.0.0.1", f"--port={self.port}", "--nounixsocket", "--quiet",
                "--setParameter=diagnosticDataCollectionEnabled=false"]

    def admin(self, *command: Any, **fields: Any) -> Any:
        with pymongo.MongoClient(self.address, directConnection=True, serverSelectionTimeoutMS=5000) as client:
            return client.admin.command(*command, **fields)


class Deployment(contextlib.ExitStack):
    """Stops its processes at the end of a `with` statement."""

    def __init__(self) -> None:
        super().__init__()
        self.processes: list[Process] = []

    def launch(self, *words: object) -> Process:
        process = Process(Path(self.enter_context(tempfile.TemporaryDirectory(prefix="sluice-mongodb-"))), words)
        self.callback(process.stop)
        self.processes.append(process)
        process.start()
        return process

    def replica_set(self, name: str, size: int, *options: str) -> list[Process]:
        members = [self.launch(PROGRAMS / "mongod", "--dbpath=data", f"--replSet={name}", "--wiredTigerCacheSizeGB=1", "--oplogSize=2000",
                               "--setParameter=periodicNoopIntervalSecs=1", *options) for _ in range(size)]
        members[0].admin("replSetInitiate", {"_id": name, "members": [{"_id": n, "host": each.address} for n, each in enumerate(members)],
                                             "settings": {"electionTimeoutMillis": 5000, "heartbeatIntervalMillis": 500}})
        primary_of(members)
        return members


class Backup:
    """The files of running servers at one moment, as in a snapshot of their volumes."""

    def __init__(self, servers: Sequence[Server]) -> None:
        self.servers = servers
        pids = [each.process.pid for each in servers if each.process]
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
            os.waitid(os.P_PID, pid, os.WSTOPPED)
        for each in servers:
            shutil.copytree(each.directory / "data", each.directory / "backup", ignore=shutil.ignore_patterns("WiredTigerPreplog.*"))
        for pid in pids:
            os.kill(pid, signal.SIGCONT)

    def restore(self) -> None:
        for each in self.servers:
            each.stop()
            shutil.rmtree(each.directory / "data")
            (each.directory / "backup").rename(each.directory / "data")
        for each in self.servers:
            each.start()


def primary_of(members: Sequence[Process]) -> Process:
    def found() -> Process | None:
        running = [each for each in members if each.process and each.process.poll() is None]
        return next((each for each in running if each.admin("hello")["isWritablePrimary"]), None)

    return wait_for(found, "a primary", seconds=300, interval=0.2, tolerate=(PyMongoError,))


def sharded_cluster(deployment: Deployment, *options: str) -> Process:
    """Returns the router of the shards `a` and `b`."""
    (config,) = deployment.replica_set("settings", 1, "--configsvr", *options)
    router = deployment.launch(PROGRAMS / "mongos", f"--configdb=settings/{config.address}", *options)
    for name in "ab":
        (shard,) = deployment.replica_set(name, 1, "--shardsvr", *options)
        router.admin("addShard", f"{name}/{shard.address}", name=name)
    return router
