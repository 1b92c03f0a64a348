# SPDX-License-Identifier: Apache-2.0
"""A persistent connection to a test database, and the comparison of a table in two databases."""
import collections
import contextlib
import threading

import psycopg2

from tests.support.waiting import wait_for

# A value that PostgreSQL stores out of line, because it does not compress.
TOASTED = "(SELECT string_agg(md5(part::text), '') FROM generate_series(1, 150) part)"


def quoted(name):
    return '"' + name.replace('"', '""') + '"'


class Database:
    def __init__(self, server, name):
        self.server, self.name, self.connection = server, name, None

    def __call__(self, *scripts):
        """Runs each script as one transaction, unless it has its own BEGIN. Returns the rows of the last statement."""
        if not self.connection or self.connection.closed:
            self.connection = psycopg2.connect(self.uri(), client_encoding="UTF8", application_name="test")
            self.connection.autocommit = True
        with self.connection.cursor() as cursor:
            for script in scripts:
                cursor.execute(script)
            return cursor.fetchall() if cursor.description is not None else []

    def value(self, query):
        return self(query)[0][0]

    def uri(self, user="postgres"):
        return self.server.uri(self.name).replace("//postgres:", f"//{user}:")

    def session(self):
        """Another connection, for a `with` statement."""
        return contextlib.closing(Database(self.server, self.name))

    def close(self):
        if self.connection:
            self.connection.close()

    def create(self, options=""):
        # The default strategy of version 15 writes the whole template to the WAL, which every other slot then has to read.
        with contextlib.closing(Database(self.server, "postgres")) as admin:
            strategy = "STRATEGY FILE_COPY" if int(admin.value("SHOW server_version_num")) >= 150000 else ""
            admin(f"CREATE DATABASE {self.name} TEMPLATE template0 {strategy} {options}")
        return self

    def drop(self):
        """Also drops the database's replication slots."""
        self.close()
        end_sessions = f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{self.name}'"
        with contextlib.closing(Database(self.server, "postgres")) as admin:
            wait_for(lambda: admin(end_sessions, f"DROP DATABASE {self.name}") == [], "the slots to be released",
                     tolerate=(psycopg2.errors.ObjectInUse,))

    def columns(self, table, which="true"):
        """Names and types. Empty if the table does not exist."""
        return dict(self(f"""SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute
                             WHERE attrelid = to_regclass($${table}$$) AND attnum > 0 AND NOT attisdropped AND {which} ORDER BY attnum"""))

    def key(self, table):
        return sorted(self.columns(table, "attnum IN (SELECT unnest(indkey) FROM pg_index WHERE indrelid = attrelid AND indisprimary)"))

    def rows(self, table, columns, where="true"):
        """A multiset of rows as text, with a checksum for each long value. Rows of inheritance children are left out."""
        values = ", ".join(f"CASE WHEN octet_length({name}::text) > 60 THEN md5({name}::text) ELSE {name}::text END"
                           for name in map(quoted, columns))
        only = "" if self.value(f"SELECT relkind FROM pg_class WHERE oid = $${table}$$::regclass") == "p" else "ONLY"
        return collections.Counter(self(f"SELECT {values} FROM {only} {table} WHERE {where}"))


def difference(source, target, table, target_table=None, without=(), as_text=(), where="true"):
    """Describes how the target differs in column names, types or rows. Empty if it is equal.

    The target must lack the columns `without`, have the type text for `as_text`, and hold the source's rows that match `where`.
    It may lack generated columns, which older servers do not publish.
    """
    target_table = target_table or table
    try:
        found = target.columns(target_table)
        generated = source.columns(table, "attgenerated <> ''")
        expected = {name: "text" if name in as_text else kind for name, kind in source.columns(table).items()
                    if name not in without and (name in found or name not in generated)}
        if not found or found != expected:
            return f"{table}: the target has the columns {found} instead of {expected}"
        wanted, present = source.rows(table, expected, where), target.rows(target_table, expected)
    except (psycopg2.errors.UndefinedTable, psycopg2.errors.UndefinedColumn, psycopg2.errors.CharacterNotInRepertoire) as error:
        return f"{table}: {error}"
    missing, extra = list((wanted - present).elements()), list((present - wanted).elements())
    if missing or extra:
        return f"{table} {tuple(expected)}: the target lacks {len(missing)} rows {missing[:4]} and has {len(extra)} extra rows {extra[:4]}"
    return ""


@contextlib.contextmanager
def repeating(database, script, interval=0.01):
    """Runs `script()` again and again in another session. Yields the list of its results, and raises its error at the end."""
    results, errors, done = [], [], threading.Event()

    def repeat():
        try:
            with database.session() as session:
                while not done.wait(interval):
                    results.append(session(script()))
        except psycopg2.Error as error:
            errors.append(error)

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        wait_for(lambda: results or errors, "the first repetition")
        yield results
    finally:
        done.set()
        thread.join()
        if errors:
            raise errors[0]
