# SPDX-License-Identifier: Apache-2.0
"""The conformance suite of mirror sinks. README.md in this folder explains it."""
from .command import main
from .destination import Destination, Row

__all__ = ["Destination", "Row", "main"]
