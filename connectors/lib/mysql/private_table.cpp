// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/private_table.hpp"

#include <fmt/format.h>

#include "connectors/lib/mysql/table.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::mysql {

void create_private_table(Connection& sql, const PrivateTable& table) {
  // IF NOT EXISTS alone would need the CREATE privilege every time.
  const std::string find = "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = ";
  if (!table.is_shared || sql.query(find + sql.literal(table.name)).empty()) {
    std::string definitions = table.definitions;
    if (table.primary_key.empty()) sql::append_item(definitions, fmt::format("{} BIGINT AUTO_INCREMENT", kRowNumberColumn));
    sql.query(fmt::format("CREATE TABLE {}{} ({}, PRIMARY KEY ({})) ENGINE=InnoDB ROW_FORMAT=DYNAMIC COLLATE=utf8mb4_bin",
                          table.is_shared ? "IF NOT EXISTS " : "", quote_name(table.name), definitions,
                          table.primary_key.empty() ? kRowNumberColumn : table.primary_key));
  }
  if (!table.is_shared) return;
  const Table must_be_transactional(sql, table.name);
}

}  // namespace sluice::mysql
