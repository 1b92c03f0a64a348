# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found"
"""It imports its libraries only after `open`, so that it can describe itself without them."""
import bisect
import importlib.util
import json
import os
import re
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import timedelta
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import sluice
from sluice.mirror.plain import plain_name

__version__ = sluice.__version__
SLUICE_CODES = [sluice.Code("delta.schema_changed", sluice.CodeKind.CONFLICT, "Another writer gave a column a different type. Restart the sink.")]
OWN_TYPE = b"Type chosen by Sluice"  # the comment of a column that the sink may widen
# With its defaults, delta-rs would need more than the process's memory limit to rewrite a large table.
SCAN_OPTIONS = {"datafusion.execution.target_partitions": "1", "datafusion.execution.batch_size": "1024"}
ROW_GROUP_BYTES = 16 << 20
FILE_BYTES = 32 << 20


class S3Settings(sluice.Settings):
    endpoint: str = sluice.setting("URL of the storage. Empty means AWS.", default="")
    region: str = sluice.setting("Region of the bucket. Empty uses that of the environment.", default="")
    access_key_id: str = sluice.setting("Access key ID. Empty uses the credentials of the environment.", default="")
    secret_access_key: sluice.Secret = sluice.setting("Secret access key.", default=sluice.Secret())

    def validate(self) -> None:
        if bool(self.access_key_id) != bool(self.secret_access_key.reveal()):
            raise sluice.ConfigError("/secret_access_key", "`access_key_id` and `secret_access_key` must be set together")

    def options(self, timeout: timedelta) -> dict[str, str]:
        """The daemon retries, so the library does not."""
        options = {"aws_endpoint_url": self.endpoint, "aws_region": self.region, "aws_access_key_id": self.access_key_id,
                   "aws_secret_access_key": self.secret_access_key.reveal(), "max_retries": "0", "timeout": f"{timeout.total_seconds():.0f}s",
                   "allow_http": "true" if self.endpoint.startswith("http://") else ""}
        return {name: value for name, value in options.items() if value}


class TlsSettings(sluice.Settings):
    ca_file: Path | None = sluice.setting("PEM file of CA certificates to trust.", default=None)


class DeltaSettings(sluice.Settings):
    url: str = sluice.setting("Folder of the tables, or one existing table, as s3://BUCKET/PREFIX or file:///PATH.", default="")
    directory: Path | None = sluice.setting("A local path, instead of `url`. Use it in a cluster, the console and the API.", default=None)
    table: str = sluice.setting("Name of the one table in that folder. Empty gives each topic a table.", default="")
    s3: S3Settings = sluice.setting("Access to the bucket.")
    tls: TlsSettings = sluice.setting("TLS to the storage.")
    timeout: timedelta = sluice.setting("Timeout for one request to the storage.", default=timedelta(seconds=30),
                                        min=timedelta(seconds=1), max=timedelta(hours=1))
    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.")

    def validate(self) -> None:
        if self.url if self.directory else not re.fullmatch(r"(s3://[\w.-]+|file://(?=/))(/[^?#]*)?", self.url):
            raise sluice.ConfigError("/url", "set either `url`, as s3://BUCKET/PREFIX or file:///PATH, or `directory`")
        if not re.fullmatch(r"(\w[\w.-]*)?", self.table):
            raise sluice.ConfigError("/table", f"{self.table!r} is not a valid table name", hint="use letters, digits, _ and -")
        if not all(map(importlib.util.find_spec, ("deltalake", "pyarrow"))):
            raise sluice.ConfigError("", f"delta_sink needs deltalake and pyarrow, which {sys.executable} lacks",
                                     hint="Install the wheel's extra `delta`. Otherwise run `pip install 'deltalake[pyarrow]==1.8.*'` in a "
                                          "virtual environment, and set [plugins] python in sluice.toml to its interpreter.")


class Table:
    """A Delta table, which need not exist yet, and the rows that wait for its next commit."""

    def __init__(self, url: str, options: dict[str, str]) -> None:
        self.url, self.options = url, options
        self.report_progress: Callable[[], None] = lambda: None
        self.stored: Any = None
        self.pending: list[tuple[str, list[int], Any]] = []  # an application id, the offset of each row, and the rows
        self.refresh()
        self.adopt_stored_schema()

    def adopt_stored_schema(self) -> None:
        """`schema` has the columns of the waiting rows. delta-rs computes a generated column only if the rows lack it."""
        import pyarrow

        stored = self.stored_schema()
        self.generated = {field.name for field in stored if b"delta.generationExpression" in (field.metadata or {})}
        self.schema = pyarrow.schema(field for field in stored if field.name not in self.generated)
        self.refused: set[tuple[str, Any]] = set()  # columns, and the wider types that their stored values do not fit

    def stored_schema(self) -> Any:
        import pyarrow

        return pyarrow.schema(self.stored.schema().to_arrow() if self.stored else [])

    def refresh(self) -> None:
        import deltalake

        if self.stored:
            self.stored.update_incremental()
        elif deltalake.DeltaTable.is_deltatable(self.url, self.options):
            self.stored = deltalake.DeltaTable(self.url, storage_options=self.options)

    def next_offset(self, application: str) -> int:
        return int(self.stored and self.stored.transaction_version(application) or 0)

    def with_progress(self, batches: Iterable[Any]) -> Iterator[Any]:
        for batch in batches:
            self.report_progress()
            yield batch

    def scan(self, columns: list[str]) -> Iterator[Any]:
        import pyarrow

        return self.with_progress(pyarrow.RecordBatchReader.from_stream(self.stored.scan(columns, session_config=SCAN_OPTIONS)))

    def may_rewrite(self) -> bool:
        """delta-rs keeps a file of every partition in memory until it has written them all."""
        metadata = self.stored.metadata()
        return not metadata.partition_columns and metadata.configuration.get("delta.appendOnly", "").lower() != "true"

    def may_widen(self, name: str, arrow: Any) -> bool:
        from sluice.arrow_rows import holds

        if not holds(arrow, (rows[name] for _, _, rows in self.pending if name in rows.schema.names)):
            return False
        stored = self.stored_schema()
        if name not in stored.names:
            return True
        is_own = (stored.field(name).metadata or {}).get(b"comment") == OWN_TYPE
        if not is_own or not self.may_rewrite() or (name, arrow) in self.refused:
            return False
        if not holds(arrow, (batch[0] for batch in self.scan([name]))):
            self.refused.add((name, arrow))
        return (name, arrow) not in self.refused

    def commit(self) -> None:
        """Leaves out the rows that the table has, because an attempt without a response may have succeeded."""
        import deltalake
        import pyarrow

        from sluice.arrow_rows import cast_rows

        self.refresh()
        starts = {application: self.next_offset(application) for application in {entry[0] for entry in self.pending}}
        ends = {application: offsets[-1] + 1 for application, offsets, _ in self.pending if offsets[-1] >= starts[application]}
        if ends:
            schema = self.agree_types()
            pieces = [cast_rows(rows.slice(bisect.bisect_left(offsets, starts[application])), schema) for application, offsets, rows in self.pending]
            # Two commits with one application id conflict only if they start from a version, so the table is created empty.
            self.stored = self.stored or deltalake.DeltaTable.create(self.url, schema, storage_options=self.options,
                                                                     commit_properties=deltalake.CommitProperties(max_commit_retries=0))
            # A merge would move the generated columns behind the others.
            if self.generated and (added := [field for field in schema if field.name not in self.stored_schema().names]):
                self.stored.alter.add_columns(deltalake.Schema.from_arrow(pyarrow.schema(added)).fields)
                self.sync()
            properties = deltalake.CommitProperties(app_transactions=[deltalake.Transaction(*end) for end in ends.items()])
            deltalake.write_deltalake(self.stored, pyarrow.concat_tables(pieces, promote_options="default"), mode="append",
                                      schema_mode="merge", commit_properties=properties)
        self.sync()
        self.pending.clear()
        self.adopt_stored_schema()

    def agree_types(self) -> Any:
        """Widens the stored columns that the waiting rows need, and returns the schema with which to append those rows."""
        import pyarrow

        from sluice.arrow_rows import holds, wider_types

        stored, widened = self.stored_schema(), {}
        for name in set(stored.names) & set(self.schema.names):
            ours, theirs = self.schema.field(name).type, stored.field(name).type
            waiting = (rows[name] for _, _, rows in self.pending if name in rows.schema.names)
            if ours == theirs or (theirs in wider_types(ours, theirs) and holds(theirs, waiting)):
                continue
            # delta-rs would cast the waiting rows with a loss. Only `push` can reject a row, so they must be read again.
            if ours not in wider_types(theirs, ours) or not self.may_widen(name, ours):
                raise sluice.FatalError("delta.schema_changed", f"another writer made the column {name} of {self.url} {theirs}, not {ours}",
                                        hint="after a restart, the sink reads the uncommitted rows again with the table's types")
            widened[name] = ours
        if widened:
            stored = pyarrow.schema(field.with_type(widened.get(field.name, field.type)) for field in stored)
            self.rewrite(stored)
        return pyarrow.schema(stored.field(field.name) if field.name in stored.names else field.with_metadata({b"comment": OWN_TYPE})
                              for field in self.schema)

    def rewrite(self, schema: Any) -> None:
        """delta-rs cannot change a type in place. Without retries, the commit fails if another writer has added rows meanwhile."""
        import deltalake
        import pyarrow

        from sluice.arrow_rows import cast_rows

        # delta-rs cannot read a table while it writes one.
        with tempfile.TemporaryFile() as spool:
            count = size = 1
            with pyarrow.ipc.new_stream(spool, schema, options=pyarrow.ipc.IpcWriteOptions(compression="zstd")) as writer:
                for batch in self.scan(schema.names):
                    writer.write_batch(cast := cast_rows(batch, schema))
                    count, size = count + cast.num_rows, size + cast.nbytes
            spool.seek(0)
            rows = pyarrow.RecordBatchReader.from_batches(schema, self.with_progress(pyarrow.ipc.open_stream(spool)))
            layout = deltalake.WriterProperties(compression="SNAPPY", max_row_group_size=max(ROW_GROUP_BYTES * count // size, 1))
            deltalake.write_deltalake(self.stored, rows, mode="overwrite", schema_mode="overwrite", target_file_size=FILE_BYTES,
                                      writer_properties=layout, commit_properties=deltalake.CommitProperties(max_commit_retries=0))
        self.sync()

    def sync(self) -> None:
        """delta-rs does not sync local files."""
        if not self.url.startswith("file://"):
            return
        folder = Path(unquote(self.url.removeprefix("file://")))
        version = self.stored.version()
        commit, previous = (folder / f"_delta_log/{number:020}.json" for number in (version, version - 1))
        added = [folder / unquote(action["add"]["path"]) for action in map(json.loads, commit.read_bytes().splitlines()) if "add" in action]
        files = [*added, previous, commit, commit.with_suffix(".checkpoint.parquet"), commit.with_name("_last_checkpoint")]
        for path in filter(Path.exists, [*files, *{parent for file in files for parent in file.parents if parent.is_relative_to(folder.parent)}]):
            descriptor = os.open(path, os.O_RDONLY)
            try:
                os.fsync(descriptor)
            finally:
                os.close(descriptor)


class DeltaSink(sluice.ChunkedSink[DeltaSettings]):
    """Appends JSON records to Delta Lake tables"""

    own_positions = True
    writes_objects = True
    buffers = True
    chunk_records = 10_000
    chunk_bytes = 8 << 20
    job_declaration = """
        refuses = ["changes", "mongodb_source"]
        node_local_with = ["directory"]
        fixed_names = ["table", "directory", "url"]
        start.plugin_config.url = "s3://lake/tables"
        accepts.objects.wants = ["columns"]
        defaults = [{ edition = 3, batching.flush_interval = "10s" }]
        url.form = "delta+s3://BUCKET/PREFIX"
        url.schemes."delta+s3".settings.url = "s3://{host}/{path}"
        url.schemes."delta+file".settings.url = "file:///{path}"
        url.from_files.table = "{table}"
    """

    def open(self) -> None:
        # Arrow's own allocator, a thread per core and the queues of delta-rs would reserve more than the process's memory limit.
        for name, value in (("ARROW_DEFAULT_MEMORY_POOL", "system"), ("TOKIO_WORKER_THREADS", "2"), ("OMP_NUM_THREADS", "2"),
                            ("DELTARS_MAX_IN_FLIGHT_UPLOAD_BYTES", str(FILE_BYTES)), ("DELTARS_WRITER_BATCH_CHANNEL_SIZE", "2")):
            os.environ.setdefault(name, value)
        if self.settings.tls.ca_file:
            os.environ["SSL_CERT_FILE"] = str(self.settings.tls.ca_file)
        self.root = self.settings.directory.absolute().as_uri() if self.settings.directory else self.settings.url.removesuffix("/")
        self.options = self.settings.s3.options(self.settings.timeout) if self.root.startswith("s3://") else {}

    def connect(self) -> None:
        root = Table(self.root, self.options)
        if root.stored and self.settings.table:
            raise sluice.ConfigError("/table", f"{self.root} is a table itself", hint="remove `table`")
        self.tables = {self.root: root} if root.stored else {}

    def table_of(self, partition: sluice.Partition) -> Table:
        url = self.root if self.root in self.tables else f"{self.root}/{self.settings.table or plain_name('', partition.topic)}"
        if url not in self.tables:
            self.tables[url] = Table(url, self.options)
            self.context.report_progress()
        self.tables[url].report_progress = self.context.report_progress
        return self.tables[url]

    def application(self, of: sluice.Partition) -> str:
        """The id of Delta's `txn` action, whose version is the partition's next offset."""
        return f"sluice:{self.context.connector_key}:{of.cluster_id}:{of.stream}:{of.topic}:{of.partition}:{of.incarnation}"

    def assign(self, assignments: Sequence[sluice.Assignment]) -> Mapping[sluice.Assignment, int]:
        return {each: max(each.committed_next, self.table_of(each.partition).next_offset(self.application(each.partition))) for each in assignments}

    def push(self, batch: sluice.Batch, records: Sequence[sluice.SinkRecord]) -> None:
        from sluice.arrow_rows import arrow_table

        table = self.table_of(batch.origin_of(records[0]))
        rows = arrow_table(records, table.schema, self.context, table.url.rpartition("/")[2], computed=table.generated, may_widen=table.may_widen)
        table.schema = rows.schema
        table.pending.append((self.application(batch.partition), [record.offset for record in records], rows))

    def flush(self) -> None:
        for table in self.tables.values():
            if table.pending:
                table.commit()
                self.context.report_progress()

    def revoke(self, assignments: Sequence[sluice.Assignment]) -> None:
        revoked = {self.application(each.partition) for each in assignments}
        for table in self.tables.values():
            table.pending = [entry for entry in table.pending if entry[0] not in revoked]
