# SPDX-License-Identifier: Apache-2.0
"""The jobs that write a text file: log lines, and rows that pass through a transform."""
import functools
import os
import time

from tests.bench import jobs
from tests.bench.job_runs import Running, fluent_bit_copy, sluice_copy
from tests.bench.tables import data
from tests.bench.tables.costs import Cost, measure
from tests.bench.tables.testbed import Testbed, file_digest
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon

LINES_PER_ROW = 3  # Fluent Bit flushes once a second, so its rate needs a longer run
STEADY_LINES_MIN = 3_000_000  # a smaller output can appear all at once, so both programs are then timed from their start
TAIL_BYTES = 4096


def log_lines(bed: Testbed, is_peer: bool) -> Cost:
    lines = LINES_PER_ROW * bed.rows
    copier = functools.partial(fluent_bit_copy, "fluent-bit") if is_peer else functools.partial(sluice_copy, bed.build)
    with jobs.scratch() as source, jobs.scratch() as directory:
        jobs.write_lines(source / "app.log", jobs.read_sample(bed.options.logs), 0, lines)
        with (source / "app.log").open("rb") as log:
            os.fsync(log)
        jobs.touch_memory(3 * jobs.size(source / "app.log"))
        figures = jobs.copy(copier, source, lines, directory)
    seconds = lines / figures["lines/s"] if lines >= STEADY_LINES_MIN else figures["seconds"]
    return Cost(lines, seconds, figures["CPU s"], peak_mib=figures["peak MiB"])


def source_file(bed: Testbed, kind: str, steps: str) -> str:
    if kind == "postgres":
        return connector_file("in", "postgres_cdc_source", 'topic = "capture"', steps, connection=bed.distant(bed.source_uri("orders")),
                              tables=["public.orders"], snapshot_only=True)
    settings = {"paths": [str(bed.csv)], "format": "csv", "csv.infer_types": True} if kind == "csv" else {"paths": [str(bed.json_lines)]}
    return connector_file("in", "file_source", 'topic = "public.orders"', steps, **settings)


def transformed(kind: str, place: str, bed: Testbed, _is_peer: bool) -> Cost:
    """Renames a field in the "source" or the "sink". The peer is the baseline."""
    field, columns = ("after", "renamed.*") if kind == "postgres" else ("email", "*, renamed AS email")
    steps = {"source": "", "sink": "", place: f'[[transforms]]\ntype = "rename_fields"\nfields = {{ {field} = "renamed" }}'}
    with Daemon(bed.build) as daemon:
        output = daemon.root / "output.json"
        daemon.deploy("in", source_file(bed, kind, steps["source"]))
        daemon.deploy("out", connector_file("out", "file_sink", 'topic = "public.orders"', steps["sink"], path=str(output), format="raw"))

        def has_last_row() -> bool:
            if jobs.size(output) < TAIL_BYTES:
                return False
            with output.open("rb") as file:
                file.seek(-TAIL_BYTES, os.SEEK_END)
                return f'"id":{bed.rows},'.encode() in file.read(TAIL_BYTES)

        with measure(bed.rows, [bed.source] if kind == "postgres" else [], daemon=daemon) as cost:
            Running(daemon.spawn(), time.monotonic()).wait_until(has_last_row)
        daemon.stop()
        data.require_equal(file_digest(f"(SELECT {columns} FROM '{output}' WHERE renamed IS NOT NULL)"), bed.csv_digest)
    return cost
