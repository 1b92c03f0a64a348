# SPDX-License-Identifier: Apache-2.0
"""The keys of [plugin_config]."""
import dataclasses
import datetime
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Literal

import sluice
from sluice import ConfigError, Secret, Size, setting

from .names import TableTemplate

_TYPE = re.compile(r"boolean|int|long|float|double|date|time|timestamp|timestamptz|string|uuid|binary|decimal\(([1-9][0-9]?), ?([0-9]{1,2})\)")
_PARTITION = re.compile(r"(?P<unit>year|month|day|hour)\((?P<time>.+)\)|(?P<sized>bucket|truncate)\((?P<size>[1-9][0-9]{0,8}), ?(?P<value>.+)\)|[^()]+")
OTHER_STORAGE = dict.fromkeys(("gs", "gcs"), "Google Cloud Storage") | dict.fromkeys(("abfs", "abfss", "wasb", "wasbs"), "Azure Storage")


def _refuse_classes(pointer: str, names: Iterable[str]) -> None:
    """pyiceberg imports the classes that such properties name, and a connector's definition must not choose code to run."""
    if chosen := [name for name in names if name.endswith("impl")]:
        raise ConfigError(pointer, f"the property {chosen[0]} is not supported")


class S3Settings(sluice.Settings):
    endpoint: str = setting("URL of the storage. Empty uses the catalog's, or AWS.", default="")
    region: str = setting("Region of the bucket. Empty uses the catalog's, or else asks AWS or uses that of the environment.", default="")
    access_key_id: str = setting("Access key ID. Empty uses the credentials that the catalog vends, or those of the environment.", default="")
    secret_access_key: Secret = setting("Secret access key.", default=Secret())

    def validate(self) -> None:
        if bool(self.access_key_id) != bool(self.secret_access_key.reveal()):
            raise ConfigError("/secret_access_key", "`access_key_id` and `secret_access_key` must be set together")


class TlsSettings(sluice.Settings):
    ca_file: Path | None = setting("PEM file of CA certificates to trust for the catalog.", default=None)
    cert_file: Path | None = setting("PEM file with the client certificate chain, for mutual TLS.", default=None)
    key_file: Path | None = setting("PEM file with the client's private key, if cert_file does not contain it.", default=None)

    def validate(self) -> None:
        if self.key_file and not self.cert_file:
            raise ConfigError("/key_file", "`key_file` needs `cert_file`")

    def properties(self) -> dict[str, Any]:
        client = {name: str(path) for name, path in (("cert", self.cert_file), ("key", self.key_file)) if path}
        return {"cabundle": self.ca_file and str(self.ca_file), "client": client}


class TableSettings(sluice.Settings):
    columns: dict[str, str] = setting("Types of this table's columns, in addition to `columns`.", default={})
    partition_by: list[str] | None = setting("Replaces `partition_by` for this table. An empty list means no partitioning.", default=None)
    table_properties: dict[str, str] = setting("Properties of this table, in addition to `table_properties`.", default={})

    def validate(self) -> None:
        for name, kind in self.columns.items():
            found = _TYPE.fullmatch(kind)
            if not name or not found or (found[1] and not int(found[2]) <= int(found[1]) <= 38):
                raise ConfigError("/columns", f"{kind!r} is not a type for column {name!r}",
                                  hint="Use boolean, int, long, float, double, decimal(P, S), date, time, timestamp, timestamptz, string, uuid or binary.")
        _refuse_classes("/table_properties", self.table_properties)
        self.partitions()

    def partitions(self) -> list[tuple[str, str]]:
        """Iceberg's name of each transform, and its column."""
        partitions = []
        for text in self.partition_by or ():
            if not (found := _PARTITION.fullmatch(text)):
                raise ConfigError("/partition_by", f"{text!r} is not a partition field", hint="Write it like region, day(created_at) or bucket(16, id).")
            transform = found["unit"] or (f"{found['sized']}[{found['size']}]" if found["sized"] else "identity")
            partitions.append((transform, found["time"] or found["value"] or text))
        return partitions


class Settings(sluice.Settings):
    url: str = setting("URL of the REST catalog, without `/v1`.")
    warehouse: str = setting("Warehouse to ask the catalog for.", default="")
    namespace: str = setting("Namespace of the tables, with dots between its levels. The sink creates it if it is missing.")
    table: str = setting("Name template of the table. Empty means `{topic}`, or `{field.source.table}` in `cdc` mode.", default="")
    mode: Literal["append", "upsert", "cdc"] = setting("Append each record as a row, replace the row with its key, or apply it as a change event.", default="append")
    create_tables: bool = setting("Create tables and alter their columns.", default=True)
    ignore_unknown_fields: bool = setting("In `append` mode, keep the columns of an existing table as they are, and drop fields that have no column.", default=False)
    keep_existing_rows: bool = setting("In a mirror, refuse a table whose target has rows that this sink has not written. "
                                       "Otherwise its first snapshot replaces them.", default=False)
    follow_migrations: bool = setting("In `cdc` mode, rename a table when the source renames it. Otherwise the old copy stays beside a new one.", default=False)
    native_types: bool = setting(
        "In new tables, never store a source's number or time column as text. An extra column keeps values that do not fit. A table created "
        "without this keeps no originals for declared types. It uses strings for nanosecond times, for decimals without a precision or above "
        "38 digits, and for the arrays of a mirrored table without a key.",
                                 default=False)
    narrow_numbers: bool = setting("With `native_types`, in new tables: a decimal without a precision has 9 fraction digits instead of 18.", default=False)
    infer_types: bool = setting("For a field that the source does not describe: a string in ISO 8601 is a time, and a null creates no column.", default=False)
    columns: dict[str, str] = setting("Iceberg types of columns, such as `timestamptz` or `decimal(12, 2)`.", default={})
    partition_by: list[str] = setting("Partitioning of the tables: `COLUMN`, `day(COLUMN)` and likewise `year`, `month` and `hour`, "
                                      "`bucket(N, COLUMN)` or `truncate(N, COLUMN)`.", default=[])
    table_properties: dict[str, str] = setting("Properties of the tables.", default={})
    tables: dict[str, TableSettings] = setting("`columns`, `partition_by` and `table_properties` for single tables, by their names in the namespace.",
                                               default={})
    max_tables: int = setting("Most tables that the connector writes. A record for a further one is dead-lettered.", default=1000, min=1, max=100000)
    buffer_size: Size = setting("Memory for the uncommitted rows of all tables.", default=Size(128 << 20), min=Size(64 << 10), max=Size(16 << 30))
    acknowledge_gaps_before: str = setting("Clears the conditions that were found before this RFC 3339 time.", default="")
    token: Secret = setting("Fixed bearer token for the catalog.", default=Secret())
    credential: Secret = setting("OAuth2 client for the catalog, as `ID:SECRET`.", default=Secret())
    properties: dict[str, Secret] = setting("Further catalog and storage properties of pyiceberg, such as `scope` or `oauth2-server-uri`.", default={})
    timeout: datetime.timedelta = setting("Timeout for connecting to the catalog or S3, and for each wait for data.", default=datetime.timedelta(seconds=30),
                                          min=datetime.timedelta(seconds=1), max=datetime.timedelta(hours=1))
    tls: TlsSettings = setting("TLS for the catalog.")
    s3: S3Settings = setting("Access to the tables' files.")

    @property
    def mirrors(self) -> bool:
        return self.mode == "cdc"

    @property
    def infers_types(self) -> bool:
        """An inferred time or number needs a column of originals, which the sink must be allowed to add."""
        return self.infer_types and self.create_tables and not self.ignore_unknown_fields

    def validate(self) -> None:
        if not re.match(r"https?://[^/@]+(/|$)", self.url):
            raise ConfigError("/url", "`url` must start with http:// or https:// and a host, without a user name")
        if not all(re.fullmatch(r"[\w-]+", level) for level in self.namespace.split(".")):
            raise ConfigError("/namespace", f"{self.namespace!r} is not a valid namespace", hint="Use letters, digits, _ and -, and dots between levels.")
        if "://" in self.warehouse and (service := OTHER_STORAGE.get(self.warehouse.partition("://")[0])):
            raise ConfigError("/warehouse", f"the warehouse is in {service}, and the sink supports only S3", hint="Use a warehouse with s3:// locations.")
        for name in self.tables:
            if not re.fullmatch(r"[\w-]+", name):
                raise ConfigError("/tables", f"{name!r} is not the name of a table", hint="Use the name that `table` gives, without the namespace.")
        if self.ignore_unknown_fields and (self.mode != "append" or self.native_types):
            raise ConfigError("/ignore_unknown_fields", "`ignore_unknown_fields` needs `append` mode and `native_types = false`")
        _refuse_classes("/properties", self.properties)
        self.of_table("").validate()
        self.table_template()
        self._check_acknowledgement()

    def table_template(self) -> TableTemplate:
        return TableTemplate(self.table or ("{field.source.table}" if self.mirrors else "{topic}"), self.mirrors)

    def of_table(self, name: str) -> TableSettings:
        """`partition_by` is None if no setting chooses the partitioning."""
        own = self.tables.get(name) or TableSettings()
        return dataclasses.replace(own, columns=self.columns | own.columns, table_properties=self.table_properties | own.table_properties,
                                   partition_by=(self.partition_by or None) if own.partition_by is None else own.partition_by)

    @property
    def signs_requests(self) -> bool:
        return self.properties.get("rest.sigv4-enabled", Secret()).reveal().lower() in ("y", "yes", "t", "true", "on", "1")

    @property
    def is_s3_tables(self) -> bool:
        """The warehouse is a table bucket's ARN, or its catalog in Glue."""
        return bool(re.match(r"arn:[\w-]+:s3tables:|(\d+:)?s3tablescatalog[/:]", self.warehouse))

    def _check_acknowledgement(self) -> None:
        """The daemon applies the setting."""
        try:
            is_valid = not self.acknowledge_gaps_before or datetime.datetime.fromisoformat(self.acknowledge_gaps_before).tzinfo is not None
        except ValueError:
            is_valid = False
        if not is_valid:
            raise ConfigError("/acknowledge_gaps_before", "`acknowledge_gaps_before` must be an RFC 3339 time, such as 2025-01-31T12:00:00Z")

    def catalog_properties(self) -> dict[str, Any]:
        seconds = str(self.timeout.total_seconds())
        named = {"uri": self.url, "warehouse": self.warehouse, "token": self.token.reveal(), "credential": self.credential.reveal(),
                 "ssl": self.tls.properties(), "s3.endpoint": self.s3.endpoint, "s3.region": self.s3.region,
                 "s3.access-key-id": self.s3.access_key_id, "s3.secret-access-key": self.s3.secret_access_key.reveal(),
                 "s3.connect-timeout": seconds, "s3.request-timeout": seconds, "rest.sigv4.max-retries": "0"}
        return {name: value for name, value in named.items() if value} | {name: value.reveal() for name, value in self.properties.items()}
