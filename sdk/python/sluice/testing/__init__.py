# SPDX-License-Identifier: Apache-2.0
"""Tests a connector without a daemon. The conformance classes are for pytest; the drivers work with any test runner."""
from .conformance import SinkConformance, SourceConformance
from .drivers import SinkDriver, SourceDriver, TestContext
from .proxy import FaultProxy

__all__ = ["FaultProxy", "SinkConformance", "SinkDriver", "SourceConformance", "SourceDriver", "TestContext"]
