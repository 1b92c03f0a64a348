# SPDX-License-Identifier: Apache-2.0
"""sqlite_sink, read through the tutorial's adapter."""
from sdk.examples.sqlite_mirror_conformance import Sqlite


class Adapter(Sqlite):
    plugin = "sqlite_sink"
