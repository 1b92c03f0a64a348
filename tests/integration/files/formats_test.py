# SPDX-License-Identifier: Apache-2.0
"""Avro files from the official library, JSON arrays, container logs and zstd, in the real daemon."""

import io
import json
import subprocess

import avro.datafile
import avro.io
import avro.schema

from tests.integration.files.files_fixture import FilesTest
from tests.support.command_line import main
from tests.support.waiting import wait_for

SCHEMA = {"type": "record", "name": "Row", "fields": [{"name": "id", "type": "long"}, {"name": "note", "type": ["null", "string"]}]}


def rows(count):
    return [{"id": 2**62 + n, "note": f"line\n{n} \u20ac" if n % 3 else None} for n in range(count)]


def container(data, codec):
    out = io.BytesIO()
    writer = avro.datafile.DataFileWriter(out, avro.io.DatumWriter(), avro.schema.parse(json.dumps(SCHEMA)), codec)
    for row in data:
        writer.append(row)
    writer.flush()
    return out.getvalue()


class Formats(FilesTest):
    def by_file(self, count):
        records = wait_for(lambda: len(found := self.records("in")) >= count and found, "records", 120)
        files = {}
        for record in records:
            files.setdefault(record["headers"][0]["value"].split("/")[-1], []).append(record["payload"])
        return files

    def test_growing_files_survive_kills(self):
        wanted = rows(6000)
        files = {codec: container(wanted, codec) for codec in ("null", "deflate", "snappy", "zstandard")}
        files["json"] = json.dumps(wanted, indent=2).encode()
        self.append("in/bzip2", container(wanted[:5], "bzip2"))
        self.source("in", "in/*")
        for third in range(3):
            for name, content in files.items():
                self.append(f"in/{name}", content[len(content) * third // 3:len(content) * (third + 1) // 3])
            self.daemon.kill()
            self.daemon.start()
            wait_for(lambda: self.records("in"), "records", 60)
        got = self.by_file(len(files) * len(wanted))
        self.assertEqual(sorted(got), sorted(files))
        for name, payloads in got.items():
            self.assertTrue([json.loads(payload) for payload in payloads] == wanted, name)
        wait_for(lambda: "bzip2" in self.daemon.run("connector", "status", "in")[1], "the unsupported codec in the status", 60)

    def test_zstd_files_are_read_on_request(self):
        packed = [subprocess.run(["zstd", "-c"], input=part, capture_output=True, check=True).stdout for part in (b"one\nt", b"wo")]
        self.append("in/a.log.zst", b"".join(packed))
        self.append("in/torn.zst", packed[0][:-2])
        self.source("in", "in/*", compression="auto")
        self.daemon.start()
        self.assertEqual(self.by_file(2), {"a.log.zst": ["one", "two"]})
        wait_for(lambda: "torn.zst" in self.daemon.run("connector", "status", "in")[1], "the truncated file in the status", 60)

    def test_unread_lines_come_from_a_zstd_archive(self):
        self.append("in/app.log", "one\n")
        self.source("in", "in/app.log", compression="zstd")
        self.daemon.start()
        self.payloads_until("in", "one")
        self.daemon.stop()
        self.append("in/app.log", "two\n")
        self.logrotate("in/app.log", ["create", "compress", "compresscmd /usr/bin/zstd", "compressext .zst"])
        self.append("in/app.log", "three\n")
        self.daemon.start()
        self.assertEqual(self.payloads_until("in", "three"), ["one", "two", "three"])


if __name__ == "__main__":
    main()
