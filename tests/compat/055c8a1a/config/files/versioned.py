# SPDX-License-Identifier: Apache-2.0
"""A plugin whose version does not follow Sluice's."""
import sluice

__version__ = "1.4.2"


class Versioned(sluice.Sink[sluice.Settings]):
    """Drops every record."""

    def write(self, batch, result):
        result.deliver_all()
