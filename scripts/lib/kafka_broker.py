# SPDX-License-Identifier: Apache-2.0
"""The former name of tests.support.kafka_broker, for scripts outside the repository that have only this folder on their import path."""
import importlib.machinery
import importlib.util
import sys
from pathlib import Path

if spec := importlib.machinery.PathFinder.find_spec("tests", [str(Path(__file__).resolve().parents[2])]):
    sys.modules.setdefault("tests", importlib.util.module_from_spec(spec))
Broker = importlib.import_module("tests.support.kafka_broker").Broker
