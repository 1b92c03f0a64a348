# SPDX-License-Identifier: Apache-2.0
"""sqlite_sink, read through the tutorial's adapter."""
from sdk.examples.sqlite_mirror_conformance import Sqlite
from tests.servers.mirror_conformance.servers import SqlUses


class Adapter(SqlUses, Sqlite):
    plugin = "sqlite_sink"
