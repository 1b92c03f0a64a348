# SPDX-License-Identifier: Apache-2.0
"""What the routes need to know about each destination, beyond its adapter in mirror_conformance/queries."""
import importlib
from fnmatch import fnmatch

from tests.servers.matrix.ends import TABLE
from tests.support.connector_files import job_section


class Target:
    """An empty database for one table."""

    routes = "copy_*_staged copy_database* job_*_insert job_json_events access_log polling mirror debezium"
    user_table_routes = ""  # those that also run with a table that the user created
    later_routes = "*"  # those that carry cases with `later` values
    can_allow_rounding = False
    approximates = ""  # the cases that `allow_approximation` accepts, as it does before edition 3
    enforces_types = True  # otherwise a column may store a value beyond its declared type, unchanged
    in_edition_1 = {}  # the settings without which the sink creates no table

    def __init__(self, daemon, cleanup):
        self.name = type(self).__name__.lower()
        self.queries = importlib.import_module(f"tests.servers.mirror_conformance.queries.{self.name}").Adapter
        self.end = self.queries.destination(daemon, cleanup)
        self.settings = self.end.addresses()

    def section(self, **settings):
        return job_section("sink", f"{self.end.plugin}_sink", **self.settings | settings)

    def copy_arguments(self):
        raise NotImplementedError

    def database_copy_arguments(self):
        """With a database as the source, --table selects a table and does not name one."""
        return self.copy_arguments()

    def create_table(self, types):
        """Creates `id` and nullable columns of these types."""
        raise NotImplementedError

    def url(self, scheme, path=""):
        address = self.settings["url"].split("://")[1].split("/")[0]
        login = "{username}:{password}@".format(**self.settings) if "username" in self.settings else ""
        return f"{scheme}://{login}{address}{path}"


class SqlTarget(Target):
    routes = user_table_routes = "*"
    can_allow_rounding = True
    approximates = "long_real"
    in_edition_1 = {"create_tables": True}

    def create_table(self, types):
        self.end.client.sql(f"CREATE TABLE {TABLE} (id bigint PRIMARY KEY, {', '.join(f'{name} {kind}' for name, kind in types.items())})")


class Postgres(SqlTarget):
    def copy_arguments(self):
        return [self.settings["connection"], "--table", TABLE]


class Mysql(SqlTarget):
    def copy_arguments(self):
        return ["mysql://{username}:{password}@{host}:{port}/{database}".format(**self.settings), "--table", TABLE]


class Sqlite(SqlTarget):
    routes = user_table_routes = "copy_* job_* access_log polling mirror debezium"
    enforces_types = can_allow_rounding = False
    in_edition_1 = {}

    def copy_arguments(self):
        return [self.settings["path"], "--table", TABLE]


class Clickhouse(Target):
    user_table_routes = "job_* polling"
    approximates = "long_real long_seconds time_in_date"
    in_edition_1 = {"create_tables": True}

    def copy_arguments(self):
        return [self.url("clickhouse", f"/{self.end.name}"), "--table", TABLE]

    def create_table(self, types):
        columns = ", ".join(f"{name} Nullable({kind})" for name, kind in types.items())
        self.end.client.query(f"CREATE TABLE {self.end.name}.{TABLE} (id Int64, {columns}) ENGINE = MergeTree ORDER BY id")


class Mongodb(Target):
    def copy_arguments(self):
        return [self.url("mongodb", f"/{self.end.name}?authSource=admin"), "--table", TABLE]


class Opensearch(Target):
    def copy_arguments(self):
        return [self.url("opensearch"), "--table", f"{self.end.name}.{TABLE}"]

    def database_copy_arguments(self):
        return [self.url("opensearch"), f"--destination-option=index={self.end.name}.{TABLE}"]


class Iceberg(Target):
    routes = "job_*_insert job_json_events access_log polling mirror debezium"
    user_table_routes = "job_*"

    def create_table(self, types):
        catalog = importlib.import_module("tests.servers.iceberg.servers").shared_catalog()
        fields = [{"id": number, "name": name, "type": kind, "required": False} for number, (name, kind) in enumerate(({"id": "long"} | types).items(), 1)]
        catalog.request("POST", "/v1/namespaces", {"namespace": [self.end.name]})
        catalog.request("POST", f"/v1/namespaces/{self.end.name}/tables", {"name": TABLE, "schema": {"type": "struct", "fields": fields}})


class Parquet(Target):
    routes = "copy_*_staged copy_database* job_*_insert job_json_events access_log polling mirror"
    later_routes = "job_*"  # a file cannot widen, so `sluice copy --append` refuses another type

    def copy_arguments(self):
        return [f"{self.settings['directory']}/", "--table", TABLE]


def matches(name, patterns):
    return any(fnmatch(name, pattern) for pattern in patterns.split())


TARGETS = {target.__name__.lower(): target for target in (Clickhouse, Iceberg, Mongodb, Mysql, Opensearch, Parquet, Postgres, Sqlite)}
