# SPDX-License-Identifier: Apache-2.0
"""MySQL as Debezium's tutorial has it: no GTIDs, no column names in the log, and a user without LOCK TABLES."""
from tests.support.mysql_server import MysqlServer

PASSWORD = "only-for-this-post"


class StockMysql(MysqlServer):
    is_stock = True

    def command(self) -> list[str]:
        return [option for option in super().command() if not option.startswith("--ssl-")]

    def provision(self) -> None:
        self.sql(f"CREATE USER debezium IDENTIFIED BY '{PASSWORD}';"
                 "GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO debezium")

    def debezium(self, database: str, bootstrap: str) -> dict[str, str]:
        """A configuration with the keys of the tutorial's. The topics start with `prod`."""
        return {"connector.class": "io.debezium.connector.mysql.MySqlConnector", "tasks.max": "1", "database.hostname": "127.0.0.1",
                "database.port": str(self.port), "database.user": "debezium", "database.password": PASSWORD, "database.server.id": "7001",
                "topic.prefix": "prod", "database.include.list": database, "schema.history.internal.kafka.bootstrap.servers": bootstrap,
                "schema.history.internal.kafka.topic": "schema-history"}
