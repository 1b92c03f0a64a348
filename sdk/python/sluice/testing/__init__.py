# SPDX-License-Identifier: Apache-2.0
"""Tests a connector without a daemon. The conformance and story classes are for pytest; the drivers work with any test runner."""
from .conformance import SinkConformance, SourceConformance
from .drivers import SinkDriver, SourceDriver, TestContext
from .proxy import FaultProxy
from .queue_conformance import QueueSourceConformance
from .story import SinkStory, SourceStory

__all__ = ["FaultProxy", "QueueSourceConformance", "SinkConformance", "SinkDriver", "SinkStory", "SourceConformance", "SourceDriver", "SourceStory",
           "TestContext"]
