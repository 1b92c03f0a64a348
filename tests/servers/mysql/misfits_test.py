# SPDX-License-Identifier: Apache-2.0
"""A mirror with `native_types` keeps the values that MariaDB's types cannot hold."""
from tests.servers.mysql.mirror_case import MysqlCase
from tests.servers.postgres.verify_test import VerifyCase, started
from tests.support.command_line import main

ODD = f"""CREATE TABLE items (id int PRIMARY KEY, f float8, n numeric, wide numeric(70, 40), at timestamptz, day date, list int[], doc jsonb);
    INSERT INTO items VALUES (1, 1.5, 9.5, 9.5, '2024-01-01Z', '2024-01-01', '{{1}}', '1'),
        (2, 'NaN', 'Infinity', 100 + 1e-40, '-infinity', 'infinity', '[0:1]={{1,2}}', '{"[" * 32 + "]" * 32}'),
        (3, '-Infinity', 1e40, NULL, '0044-03-15 10:00Z BC', '12345-01-01', NULL, '{"[" * 31 + "]" * 31}');"""


class Misfits(MysqlCase, VerifyCase):
    def native_job(self, source, **options):
        job = self.job(source, **options)
        job.sink["native_types"] = True
        job.capture |= {"mirror_protocol": 3, "full_schema": True}
        return job

    def expect(self, job, columns, rows):
        def found():
            try:
                return job.target.select(columns, "items ORDER BY id")
            except RuntimeError as error:
                return str(error)

        job.wait(lambda: found() == rows, f"the rows {rows}", lambda: str(found()))

    def test_originals_are_kept_reported_and_verified(self):
        job = started(self.native_job(ODD), "items")
        self.expect(job, "f, _sluice_original_f, day, YEAR(at), wide > 10, JSON_LENGTH(list), doc IS NULL",
                    [[1.5, None, "2024-01-01", 2024, 0, 1, 0], [None, "NaN", "9999-12-31", 1, 1, 2, 1], [None, "-Infinity", "9999-12-31", 1, None, None, 0]])
        self.assertEqual(job.target.columns("items")["wide"], "decimal(60,30)")
        self.assertEqual({complaint.code for complaint in job.complaints()}, {"value.replaced"})
        self.assert_finds(job)
        job.target("UPDATE items SET day = '2000-01-01' WHERE id = 2; UPDATE items SET _sluice_original_f = 'NaN' WHERE id = 3")
        self.assert_finds(job, items=["changed 2", "changed 3"])
        self.assert_repairs(job, items="keys")

    def test_originals_follow_updates_migrations_and_reloads(self):
        job = started(self.native_job("CREATE TABLE items (id int PRIMARY KEY, f float8, n numeric); INSERT INTO items VALUES (1, 1, 1), (2, 2, 2)"), "items")
        job.source("UPDATE items SET f = 0 WHERE id = 1; UPDATE items SET f = 'NaN', n = 'NaN'")
        self.expect(job, "_sluice_original_f", [["NaN"], ["NaN"]])
        job.source("ALTER TABLE items DROP n; ALTER TABLE items RENAME f TO n; UPDATE items SET n = 5 WHERE id = 1")
        self.expect(job, "n, _sluice_original_n", [[5, None], [None, "NaN"]])
        self.assertEqual(list(job.target.columns("items")), ["id", "n", "_sluice_original_n"])
        job.source("ALTER TABLE items ADD until date DEFAULT 'infinity', ADD x int; UPDATE items SET n = 6 WHERE id = 1")
        self.expect(job, "_sluice_original_until", [["infinity"]] * 2)
        job.source("ALTER TABLE items ALTER n TYPE text, ALTER x TYPE float8 USING 'NaN'; UPDATE items SET n = '7' WHERE id = 1")
        self.expect(job, "n, _sluice_original_n, _sluice_original_x", [["7", None, "NaN"], ["NaN", None, "NaN"]])
        job.settle()
        self.assert_finds(job)

    def test_a_row_without_a_key_is_found_by_its_original(self):
        job = started(self.native_job("""CREATE TABLE items (id int, f float8); ALTER TABLE items REPLICA IDENTITY FULL;
                                         INSERT INTO items VALUES (1, 'NaN'), (1, 'Infinity'), (1, NULL)"""), "items")
        job.source("DELETE FROM items WHERE f IS NULL; UPDATE items SET id = 2 WHERE f = 'Infinity'")
        self.expect(job, "id, _sluice_original_f", [[1, "NaN"], [2, "Infinity"]])

    def test_a_key_keeps_its_order_and_must_fit(self):
        job = started(self.native_job("CREATE TABLE items (day date, id int, PRIMARY KEY (id, day))"), "items")
        self.assertIn("PRIMARY KEY (`id`,`day`)", "".join(job.target("SHOW CREATE TABLE items")))
        job.source("INSERT INTO items VALUES ('infinity', 1)")
        job.holds("items", "cannot store a value")


if __name__ == "__main__":
    main()
