# SPDX-License-Identifier: Apache-2.0
"""The commands for mirrors, and `sluice copy`. Starts PostgreSQL."""
from tests.support.cluster import eventually
from tests.support.demo import DemoDaemon
from tests.support.postgres_mirror import mirror_files
from tests.support.postgres_server import Postgres

from .jobs import job_facts
from .observer import Observer


def copies(facts, server, daemon):
    """The JSON output has the table names as field names."""
    scenario = Observer(facts, daemon, server.env | {"XDG_STATE_HOME": str(daemon.root / "state"), "RUNTIME_DIRECTORY": str(daemon.root)})
    server.sql("postgres", "CREATE DATABASE copied")
    daemon.write("Orders-2026.csv", "id,Name\n1,tea\n")
    target = "postgres://127.0.0.1/copied"
    for arguments in (f"Orders-2026.csv {target}", f"Orders-2026.csv {target} --fresh", f"Orders-*.csv {target} --append",
                      f"postgres://127.0.0.1/shop {target} --table public.items", "Orders-2026.csv lake --format jsonl",
                      "Orders-2026.csv absent://127.0.0.1/shop", f"Orders-2026.csv {target} --save saved"):
        scenario.cli(f"copy {arguments}")
    facts["copy: saved job"].update(job_facts(daemon.root / "saved"))
    facts["copy: output directories"] |= {path.name for path in daemon.root.glob("lake/[!_.]*")}
    facts["copy: columns"].update(server.sql("copied", "SELECT concat(table_name, '.', column_name, ':', udt_name) FROM information_schema.columns "
                                                       "WHERE table_schema = 'public' AND table_name !~ '^sluice_'").split())


def observe(facts):
    with Postgres() as server, DemoDaemon(mirror_files(server, ["items"]), 'runtime_dir = "run"') as daemon:
        for database in "shop", "mirror":
            server.sql("postgres", f"CREATE DATABASE {database}")
            server.sql(database, "CREATE TABLE items (id serial PRIMARY KEY, name text)")
        server.sql("shop", "INSERT INTO items (name) VALUES ('tea')")
        scenario = Observer(facts, daemon.start())
        eventually(lambda: server.digest("shop", "items") == server.digest("mirror", "items"), "the mirrored row")
        for key in "capture", "mirror":
            eventually(lambda: [table["state"] for table in daemon.status(key)["tables"]] == ["streaming"], f"the end of the snapshot in {key}")
        scenario.http("GET", "/api/v1/connectors/capture/actions")
        server.sql("mirror", "UPDATE items SET name = 'cup'")
        for command in "verify capture mirror", "verify capture mirror --repair", "sequences capture mirror":
            scenario.cli(f"mirror {command}")
        scenario.cli("connector snapshot capture public.items")
        copies(facts, server, daemon)
        for command in "cutover capture mirror", "cutover capture mirror --prepare", "cutover capture mirror --yes":
            scenario.cli(f"mirror {command}")
