# SPDX-License-Identifier: Apache-2.0
"""The steps of Debezium's tutorial, with curl and a Kafka client, on a stock MySQL and one daemon."""
import json
import signal
import subprocess
import unittest

from tests.servers.connect.rig import Sluice
from tests.servers.connect.stock_mysql import StockMysql
from tests.support.command_line import BUILD, main
from tests.support.connect_api import await_state

LIBRARY = """CREATE DATABASE library; USE library;
    CREATE TABLE readers (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(40) NOT NULL, card VARCHAR(9) NOT NULL UNIQUE) AUTO_INCREMENT = 71;
    CREATE TABLE loans (id INT PRIMARY KEY, reader INT NOT NULL, state ENUM('out', 'late') NOT NULL, due DATE, shelf GEOMETRY,
                        FOREIGN KEY (reader) REFERENCES readers (id));
    INSERT INTO readers (name, card) VALUES ('Ines', 'A1'), ('Jörg', 'B2');
    INSERT INTO loans VALUES (1, 71, 'out', '1970-01-11', POINT(1, 2))"""
READERS, LOANS = "prod.library.readers", "prod.library.loans"


def summary(record):
    """The key's id, the operation, and the rows before and after. A tombstone has only the id."""
    key, value = record.json()
    if value is None:
        return (key["payload"]["id"],)
    event = value["payload"]
    return key["payload"]["id"], event["op"], *(row and tuple(row.values()) for row in (event["before"], event["after"]))


class Tutorial(unittest.TestCase):
    def curl(self, path, *arguments):
        url = f"localhost:{self.stack.daemon.port('connect')}{path}"
        return json.loads(subprocess.check_output(["curl", "-sS", "--fail-with-body", "--noproxy", "*", "-H", "Accept:application/json", url, *arguments]))

    def expect(self, *events):
        self.history += events
        self.assertEqual(list(map(summary, self.stack.records(READERS, len(self.history)))), self.history)

    def test_every_change_arrives_once_through_restarts(self):
        mysql = StockMysql.launch(self.addCleanup, "8.4", ["--performance-schema=OFF"])
        mysql.sql(LIBRARY)
        self.assertEqual(mysql.sql("SELECT @@gtid_mode, @@binlog_row_metadata"), [("OFF", "MINIMAL")])
        self.stack, self.history = self.enterContext(Sluice(BUILD)), []
        daemon = self.stack.daemon

        self.assertIn("version", self.curl("/"))
        self.assertEqual(self.curl("/connectors/"), [])
        body = json.dumps({"name": "library-connector", "config": mysql.debezium("library", "127.0.0.1:9092")})
        self.curl("/connectors/", "-X", "POST", "-H", "Content-Type:application/json", "-d", body)
        self.assertEqual(self.curl("/connectors/"), ["library-connector"])
        await_state(daemon, "library-connector")
        self.assertEqual(self.curl("/connectors/library-connector")["tasks"], [{"connector": "library-connector", "task": 0}])

        self.expect((71, "r", None, (71, "Ines", "A1")), (72, "r", None, (72, "Jörg", "B2")))
        self.assertEqual(self.stack.read(READERS)[0].key, b'{"schema":{"type":"struct","fields":[{"type":"int32","optional":false,"field":"id"}],'
                                                          b'"optional":false,"name":"prod.library.readers.Key"},"payload":{"id":71}}')
        self.stack.records(LOANS, 1)
        mysql.sql("UPDATE readers SET name = 'Ines M' WHERE id = 71", "library")
        self.expect((71, "u", (71, "Ines", "A1"), (71, "Ines M", "A1")))
        mysql.sql("UPDATE loans SET state = 'late'; DELETE FROM loans; DELETE FROM readers WHERE id = 71", "library")
        self.expect((71, "d", (71, "Ines M", "A1"), None), (71,))
        mysql.sql("UPDATE readers SET id = 9 WHERE id = 72", "library")
        self.expect((72, "d", (72, "Jörg", "B2"), None), (72,), (9, "c", None, (9, "Jörg", "B2")))
        out, late = ((1, 71, state, 10, {"wkb": "AQEAAAAAAAAAAADwPwAAAAAAAABA", "srid": None, "extensions": None}) for state in ("out", "late"))
        self.assertEqual(list(map(summary, self.stack.read(LOANS))), [(1, "r", None, out), (1, "u", out, late), (1, "d", late, None), (1,)])

        self.assertEqual(daemon.stop(), 0)
        mysql.sql("INSERT INTO readers (name, card) VALUES ('Kofi', 'C3'); INSERT INTO readers (name, card) VALUES ('Lena', 'D4')", "library")
        daemon.start()
        self.expect((73, "c", None, (73, "Kofi", "C3")), (74, "c", None, (74, "Lena", "D4")))

        # Beyond the tutorial: a new log file, and two text columns that change places between unread rows.
        self.assertEqual(daemon.stop(signal.SIGINT), 0)
        mysql.sql("INSERT INTO readers VALUES (75, 'Mio', 'E5'); FLUSH BINARY LOGS; ALTER TABLE readers MODIFY card VARCHAR(9) NOT NULL AFTER id;"
                  "INSERT INTO readers VALUES (76, 'F6', 'Noor')", "library")
        daemon.start()
        self.expect((75, "c", None, (75, "Mio", "E5")), (76, "c", None, (76, "F6", "Noor")))
        self.assertEqual([record.json()[1]["payload"]["after"]["name"] for record in self.stack.read(READERS)[-2:]], ["Mio", "Noor"])
        self.assertGreater(min(record.timestamp for record in self.stack.read(READERS)), 0)
        (connector,) = daemon.get("connectors")["connectors"]
        self.assertEqual([found for found in daemon.status(connector["key"])["conditions"] if found["severity"] != "info"], [])


if __name__ == "__main__":
    main()
