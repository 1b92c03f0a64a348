# SPDX-License-Identifier: Apache-2.0
"""The plugin file. It imports pyiceberg only in `open`, so that it can describe itself without it."""
import contextlib
import gc
import importlib.metadata
import importlib.util
import sys
from collections.abc import Mapping, Sequence
from typing import Any

import sluice
from sluice.mirror import VERIFY_ACTIONS, verify_action
from sluice_iceberg.codes import CODES
from sluice_iceberg.job import JOB
from sluice_iceberg.memory import limit_libraries
from sluice_iceberg.progress import TrafficMonitor
from sluice_iceberg.settings import Settings

__version__ = sluice.__version__
SLUICE_CODES = CODES
_PYICEBERG = "0.12"
_GC_ALLOCATIONS = 50_000  # more than one batch makes
_DECLINED_ROWS = 4096  # as records, they take much longer than the next attempt with blocks


class CheckedSettings(Settings):
    def validate(self) -> None:
        super().validate()
        try:
            version, *_ = map(importlib.metadata.version, ("pyiceberg", "pyarrow", "pyiceberg-core"))
            problem = "" if version.startswith(f"{_PYICEBERG}.") else f"has pyiceberg {version}"
        except importlib.metadata.PackageNotFoundError as error:
            problem = f"lacks {error.name}"
        if problem:
            raise sluice.ConfigError("", f"iceberg_sink needs pyiceberg {_PYICEBERG}, but {sys.executable} {problem}",
                                     hint=f"Run `pip install 'pyiceberg[pyarrow,pyiceberg-core]=={_PYICEBERG}.*'` in a virtual environment, "
                                          "and set [plugins] python in sluice.toml to its interpreter.")
        if self.signs_requests and not importlib.util.find_spec("boto3"):
            raise sluice.ConfigError("/properties", f"SigV4 needs boto3, which {sys.executable} lacks", hint=f"Run `{sys.executable} -m pip install boto3`.")


class IcebergSink(sluice.Sink[CheckedSettings]):
    """Appends to Apache Iceberg tables, or mirrors a database into them"""

    own_positions = True
    writes_objects = True
    job_declaration = JOB
    detached_actions = VERIFY_ACTIONS

    @classmethod
    def act_detached(cls, settings: CheckedSettings, context: sluice.Context, name: str, arguments: Mapping[str, Any]) -> Mapping[str, Any]:
        if not settings.mirrors:
            raise sluice.RecordError("mirror.compare", 'the sink is not a mirror, because `mode` is not "cdc"')
        limit_libraries()
        from sluice_iceberg.lake import retried_errors
        from sluice_iceberg.mirror import LakeTarget

        with contextlib.closing(TrafficMonitor(context)), retried_errors():
            return verify_action(LakeTarget(settings, context), context, name, arguments)

    def open(self) -> None:
        limit_libraries()
        gc.set_threshold(_GC_ALLOCATIONS)
        from sluice_iceberg.lake import retried_errors
        from sluice_iceberg.mirror import MirrorWriter
        from sluice_iceberg.writer import AppendWriter

        gc.freeze()  # collections would scan the libraries' objects again and again
        self._retried_errors = retried_errors
        self._block_rows = self.context.counter("block_rows_total")
        self._traffic = TrafficMonitor(self.context)
        with retried_errors():
            self._writer = MirrorWriter(self.settings, self.context) if self.settings.mirrors else AppendWriter(self.settings, self.context)

    def assign(self, assignments: Sequence[sluice.Assignment]) -> Mapping[sluice.Assignment, int]:
        with self._writer.lock, self._retried_errors():
            return self._writer.assign(assignments)

    def write(self, batch: sluice.Batch, result: sluice.WriteResult) -> None:
        with self._writer.lock, self._retried_errors():
            self._writer.write(batch, result)

    def takes_blocks(self) -> bool:
        return self.settings.mirrors or (self.settings.mode == "append" and not self.settings.table_template().reads_fields())

    def write_blocks(self, batch: sluice.BlockBatch, result: sluice.BlockResult) -> None:
        result.decline_only(_DECLINED_ROWS)
        try:
            with self._writer.lock, self._retried_errors():
                self._writer.write_blocks(batch, result)
        finally:
            self._block_rows.add(result.accepted_next - batch.blocks[0].offset)

    def flush(self) -> None:
        with self._writer.lock, self._retried_errors():
            self._writer.flush()

    def revoke(self, assignments: Sequence[sluice.Assignment]) -> None:
        with self._writer.lock:
            self._writer.revoke(assignments)

    def close(self) -> None:
        self._writer.close()
        self._traffic.close()
