# SPDX-License-Identifier: Apache-2.0
"""Runs the job files of docs/guides/http-recipes.md against mocks of the documented APIs. Each mock fails once, and rejects a text as `total`."""
import base64
import json
import re
import unittest

from tests.support.catalogue import PASSWORD, ndjson
from tests.support.command_line import BUILD, SOURCE, main
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

RECIPES = dict(re.findall(r"^## (\w+)\n.*?```toml\n(.*?)```", (SOURCE / "docs/guides/http-recipes.md").read_text(encoding="utf-8"), re.M | re.S))
LOGIN = {"Authorization": "Basic " + base64.b64encode(f"root:{PASSWORD}".encode()).decode()}
ROWS = [{"id": n, "total": "many" if n == 4 else n} for n in range(9)]
UPSERTS = re.compile(r"FOR \$row IN (\[.*\]) \{ IF .*; UPSERT type::thing\('orders', \$row\.id\) CONTENT \$row \}")


def split(rows):
    return [row for row in rows if row != ROWS[4]], [row for row in rows if row == ROWS[4]]


def quickwit(body):
    good, bad = split(list(map(json.loads, body.splitlines())))
    failures = [{"document": line, "message": "the field `total` could not be parsed", "reason": "invalid_schema"}
                for line in body.splitlines() if json.loads(line) in bad]
    return good, {"num_docs_for_processing": len(good + bad), "num_ingested_docs": len(good), "num_rejected_docs": len(bad), "parse_failures": failures}


def surrealdb(body):
    good, bad = split(json.loads(UPSERTS.fullmatch(body)[1]))
    if bad:
        return [], [{"status": "ERR", "result": "Found 'many' for field `total`, with record `orders:4`, but expected a int"}]
    return good, [{"status": "OK", "result": None}]


def doris(body):
    good, bad = split(list(map(json.loads, body.splitlines())))
    if bad:
        return [], {"Status": "Fail", "Message": "[DATA_QUALITY_ERROR]too many filtered rows", "NumberFilteredRows": len(bad)}
    return good, {"Status": "Publish Timeout" if ROWS[0] in good else "Success", "NumberLoadedRows": len(good)}


class Recipes(unittest.TestCase):
    def check(self, name, route, headers, load, outage, reason):
        batches, outages = [], iter([outage])

        class Api(QuietHandler):
            def do_PUT(self):
                body = self.read_body().decode()
                if f"{self.command} {self.path}" != route or not headers.items() <= set(self.headers.items()):
                    return self.answer(404)
                if failure := next(outages, None):
                    return self.reply(200, failure)
                kept, response = load(body)
                batches.append(kept)
                return self.reply(200, json.dumps(response))

            do_POST = do_PUT

        server = QuietServer(Api)
        self.addCleanup(server.stop)
        daemon = self.enterContext(Daemon(BUILD))
        daemon.write("connectors.d/orders.jsonl", ndjson(ROWS))
        daemon.deploy("orders", re.sub(r"\$\{env:\w+\}", PASSWORD, re.sub(r":\d{4}/", f":{server.server.server_port}/", RECIPES[name])))
        self.assertIn("0 error(s), 0 warning(s)", daemon.cli("check"))
        daemon.start()
        wait_for(lambda: daemon.delivered("orders_sink") == 8, "the valid rows")
        wait_for(lambda: reason in daemon.output("dlq", "show", "orders_sink", "0"), "the dead letter")
        self.assertEqual([row["id"] for batch in batches for row in batch], [0, 1, 2, 3, 5, 6, 7, 8])
        self.assertGreater(max(map(len, batches)), 1)

    def test_quickwit(self):
        self.check("Quickwit", "POST /api/v1/orders/ingest?detailed_response=true", {}, quickwit, "<html>Sign in</html>", "could not be parsed")

    def test_surrealdb(self):
        self.check("SurrealDB", "POST /sql", LOGIN | {"Accept": "application/json", "Surreal-NS": "shop", "Surreal-DB": "shop"}, surrealdb,
                   '[{"status": "ERR", "result": "Failed to commit transaction due to a read or write conflict"}]', "expected a int")

    def test_doris(self):
        self.check("Doris", "PUT /api/shop/orders/_stream_load", LOGIN | {"format": "json", "read_json_by_line": "true", "strict_mode": "true"}, doris,
                   '{"Status": "Fail", "Message": "[MEM_LIMIT_EXCEEDED]"}', "too many filtered rows")


if __name__ == "__main__":
    main()
