# SPDX-License-Identifier: Apache-2.0
"""A small music shop in the style of the Chinook database, and queries that PostgreSQL and ClickHouse both accept."""

SCHEMA = """
    CREATE TABLE customer (id uuid PRIMARY KEY, name text NOT NULL, country char(3) NOT NULL, company text);
    CREATE TABLE track (id int PRIMARY KEY, genre text, milliseconds int NOT NULL, price numeric(10, 2) NOT NULL);
    CREATE TABLE invoice (id int PRIMARY KEY, customer_id uuid NOT NULL, day date NOT NULL, total numeric NOT NULL);
    CREATE TABLE line (id int PRIMARY KEY, invoice_id int NOT NULL, track_id int NOT NULL, price numeric NOT NULL, quantity numeric NOT NULL);
    INSERT INTO customer SELECT md5(n::text)::uuid, 'name ' || n, (ARRAY['DE', 'USA', 'FR'])[n % 3 + 1], nullif('firm ' || n % 4, 'firm 0')
        FROM generate_series(1, 20) n;
    INSERT INTO track SELECT n, (ARRAY['rock', 'jazz', NULL])[n % 3 + 1], 100000 + 997 * n, 0.99 + n % 2 FROM generate_series(1, 120) n;
    INSERT INTO invoice SELECT n, md5((n % 17 + 1)::text)::uuid, date '2024-01-01' + 11 * n, 1.98 * n FROM generate_series(1, 60) n;
    INSERT INTO line SELECT n, n % 60 + 1, 7 * n % 70 + 1, 0.99 + n % 2, n % 3 + 0.5 FROM generate_series(1, 200) n"""

CHANGES = """
    UPDATE invoice SET total = total + 37.37 WHERE id % 5 = 0; UPDATE customer SET country = 'DE', company = NULL WHERE name LIKE '%1';
    UPDATE track SET price = 2.49, genre = 'pop' WHERE id % 7 = 0; UPDATE line SET id = id + 1000, quantity = 3 WHERE id % 11 = 0;
    DELETE FROM line WHERE invoice_id < 9; DELETE FROM invoice WHERE id < 9; DELETE FROM customer WHERE name = 'name 20';
    DELETE FROM track WHERE id > 110"""

QUERIES = [
    "SELECT count(*) FROM invoice",
    "SELECT sum(total) FROM invoice",
    "SELECT min(day), max(day), min(total), max(total) FROM invoice",
    "SELECT count(DISTINCT customer_id) FROM invoice",
    "SELECT id FROM invoice WHERE total = 57.17",
    "SELECT extract(year FROM day) AS y, count(*), sum(total) FROM invoice GROUP BY y ORDER BY y",
    "SELECT sum(price * quantity) FROM line",
    "SELECT round(avg(milliseconds), 2) FROM track",
    "SELECT genre, count(*) FROM track GROUP BY genre ORDER BY genre",
    "SELECT count(*), count(company) FROM customer WHERE country = 'DE'",
    "SELECT id FROM customer ORDER BY id LIMIT 5",
    "SELECT name FROM customer WHERE id = 'c4ca4238-a0b9-2382-0dcc-509a6f75849b'",
    "SELECT * FROM track WHERE id IN (7, 8, 111) ORDER BY id",
    "SELECT c.name, sum(i.total) AS spent FROM customer c JOIN invoice i ON i.customer_id = c.id GROUP BY c.name ORDER BY spent DESC, 1 LIMIT 5",
    "SELECT t.genre, sum(l.price * l.quantity) FROM line l JOIN track t ON t.id = l.track_id JOIN invoice i ON i.id = l.invoice_id "
    "WHERE i.day >= '2025-01-01' GROUP BY t.genre ORDER BY 1",
    "SELECT count(*) FROM track t LEFT JOIN line l ON l.track_id = t.id WHERE l.id IS NULL",
    "SELECT name FROM customer WHERE id NOT IN (SELECT customer_id FROM invoice) ORDER BY name",
    "SELECT invoice_id, count(*) FROM line GROUP BY invoice_id HAVING count(*) > 3 ORDER BY invoice_id",
    "SELECT id, sum(total) OVER (ORDER BY id) FROM invoice ORDER BY id LIMIT 5",
]
