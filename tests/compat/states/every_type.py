# SPDX-License-Identifier: Apache-2.0
"""Tables and a CSV file with every type. They belong to the frozen samples, and must not change."""
from dataclasses import dataclass


@dataclass(frozen=True)
class Table:
    preamble: str
    columns: dict  # each column's definition, with a usual and an extreme value

    def create(self, name):
        return f"CREATE TABLE {name} (id integer PRIMARY KEY, {', '.join(self.columns)});"

    def insert(self, name, first):
        """Adds a row of usual values, a row of extreme values and a row of nulls."""
        rows = [*zip(*self.columns.values()), ["DEFAULT"] * len(self.columns)]
        return f"INSERT INTO {name} VALUES " + ", ".join(f"({number}, {', '.join(row)})" for number, row in enumerate(rows, first)) + ";"


POSTGRES = Table("CREATE TYPE size AS ENUM ('s', 'm'); CREATE DOMAIN positive AS integer CHECK (VALUE > 0); CREATE TYPE pair AS (n integer, t text);", {
    "c_boolean boolean": ("true", "false"),
    "c_smallint smallint": ("7", "-32768"),
    "c_integer integer NOT NULL DEFAULT 0": ("7", "-2147483648"),
    "c_bigint bigint": ("7", "9223372036854775807"),
    "c_real real": ("0.1", "-3.4e38"),
    "c_double float8": ("0.1", "1.2345678901234567e-30"),
    "c_decimal numeric(12, 2)": ("19.90", "-0.01"),
    "c_wide numeric(50, 5)": ("1", "1234567890123456789012345678901234567890.12345"),
    "c_numeric numeric": ("9.5", "100.000"),
    "c_money money": ("19.90", "-1234.5"),
    "c_text text": ("'Zürich'", r"""E'"\\/\n\t\x01\x7f😀'"""),
    "c_varchar varchar(10)": ("'007'", "''"),
    "c_char char(3)": ("'abc'", "'a'"),
    "c_bytea bytea": (r"'\x00ff'", "''"),
    "c_date date": ("'2024-02-03'", "'1969-12-31'"),
    "c_time time": ("'01:02:03.456789'", "'00:00:00'"),
    "c_timetz timetz": ("'01:02:03+02'", "'23:59:59.5-05:30'"),
    "c_timestamp timestamp": ("'2024-02-03 01:02:03.456789'", "'1969-12-31 23:59:59'"),
    "c_millis timestamp(3)": ("'2024-02-03 01:02:03.5'", "'2200-01-01'"),
    "c_timestamptz timestamptz": ("'2024-02-03 01:02:03.456789Z'", "'1970-01-01 00:00:00+05:30'"),
    "c_interval interval": ("'1 year 2 months 3 days 04:05:06.7'", "'-1 second'"),
    "c_uuid uuid": ("'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'", "'00000000-0000-0000-0000-000000000000'"),
    "c_json json": ("""'{"b": 1.50,  "a": [true]}'""", "'{}'"),
    "c_jsonb jsonb": ("""'{"b": 1.50,  "a": [true]}'""", """'{"c": {"d": null}}'"""),
    "c_xml xml": ("'<a>b</a>'", "'<a/>'"),
    "c_inet inet": ("'192.0.2.1'", "'2001:db8::1/64'"),
    "c_cidr cidr": ("'192.0.2.0/24'", "'::/0'"),
    "c_macaddr macaddr": ("'08:00:2b:01:02:03'", "'00:00:00:00:00:00'"),
    "c_bit bit(4)": ("'0101'", "'0000'"),
    "c_varbit varbit": ("'101'", "''"),
    "c_oid oid": ("7", "4294967295"),
    "c_point point": ("'(1,2.5)'", "'(-1,0)'"),
    "c_range int4range": ("'[1,5)'", "'empty'"),
    "c_tsvector tsvector": ("'a:1 b'", "''"),
    "c_enum size": ("'m'", "'s'"),
    "c_domain positive": ("7", "2147483647"),
    "c_composite pair": ("'(1,a b)'", "'(,)'"),
    "c_integers integer[]": ("'{1,2}'", "'{}'"),
    "c_texts text[]": ("'{a,b}'", """'{"a,b",NULL,"NULL",""}'"""),
    "c_decimals numeric(5, 2)[]": ("'{1.5}'", "'{NULL}'"),
    "c_instants timestamptz[]": ("'{2024-02-03T01:02:03Z}'", "'{}'"),
})
MYSQL = Table("", {
    "c_boolean boolean": ("true", "false"),
    "c_tinyint tinyint": ("7", "-128"),
    "c_smallint smallint": ("7", "-32768"),
    "c_mediumint mediumint": ("7", "-8388608"),
    "c_integer integer unsigned NOT NULL DEFAULT 0": ("7", "4294967295"),
    "c_bigint bigint": ("7", "-9223372036854775808"),
    "c_unsigned bigint unsigned": ("7", "18446744073709551615"),
    "c_float float": ("0.1", "-3.4e38"),
    "c_double double": ("0.1", "1.2345678901234567e-30"),
    "c_decimal decimal(12, 2)": ("19.90", "-0.01"),
    "c_wide decimal(50, 5)": ("1", "1234567890123456789012345678901234567890.12345"),
    "c_text text": ("'Zürich'", r"""'"\\/\n\t\Z😀'"""),
    "c_varchar varchar(10)": ("'007'", "''"),
    "c_char char(3) CHARSET latin1": ("'äbc'", "'a'"),
    "c_binary binary(2)": ("x'00ff'", "x'01'"),
    "c_varbinary varbinary(4)": ("x'00ff'", "''"),
    "c_blob blob": ("x'00ff'", "''"),
    "c_date date": ("'2024-02-03'", "'1000-01-01'"),
    "c_time time(6)": ("'01:02:03.456789'", "'-838:59:59'"),
    "c_datetime datetime(3)": ("'2024-02-03 01:02:03.5'", "'9999-12-31 23:59:59'"),
    "c_timestamp timestamp(6) NULL": ("'2024-02-03 01:02:03.456789'", "'1970-01-01 00:00:01'"),
    "c_year year": ("2024", "1901"),
    "c_json json": ("""'{"b": 1.50,  "a": [true]}'""", "'{}'"),
    "c_enum enum('s', 'm')": ("'m'", "'s'"),
    "c_set set('a', 'b')": ("'a,b'", "''"),
    "c_bit bit(4)": ("b'0101'", "b'0'"),
    "c_point point": ("Point(1, 2.5)", "Point(-1, 0)"),
})
TABLES = {"postgres_cdc_source": POSTGRES, "mysql_cdc_source": MYSQL}
# Values that not every sink can store.
SPECIAL_ROWS = {
    "postgres_cdc_source": """INSERT INTO items (id, c_real, c_double, c_numeric, c_date, c_time, c_timestamp, c_timestamptz, c_jsonb, c_integers) VALUES
        ({0}, 'NaN', '-Infinity', 'NaN', 'infinity', '24:00:00', '-infinity', 'infinity', 'null', ARRAY[[1, 2], [3, 4]]),
        ({0} + 1, '-0', 1e300, 1e-20, '0044-03-15 BC', NULL, '12345-01-01', '0001-01-01 00:00:00Z BC', '1e30', '[0:1]={{1,2}}');""",
    "mysql_cdc_source": """SET sql_mode = ''; INSERT INTO items (id, c_boolean, c_text, c_date, c_datetime, c_timestamp, c_year, c_enum) VALUES
        ({0}, 2, x'610062', '0000-00-00', '0000-00-00', 0, 0, ''), ({0} + 1, -1, NULL, '2024-00-00', NULL, NULL, NULL, NULL);""",
}
CSV = """id,Big,Unit Price,ok,day,local,instant,zip,exponent,slashes,clock,uuid,doc,empty,note
1,7,19.90,true,2024-02-03,2024-02-03 01:02:03,2024-02-03T01:02:03Z,007,1e5,13/03/2026,01:02:03,a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11,"{""a"": 1}",,Zürich
2,-9223372036854775808,-0.5,False,1969-12-31,2024-02-03T01:02:03.456789,2024-02-03 01:02:03.5+05:30,12345,2.5E-3,01/03/2026,23:59:59,,[1],,"a,""b""
\\\t😀"
3,,,,,,,,,,,,,,""
"""
