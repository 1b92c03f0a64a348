// SPDX-License-Identifier: Apache-2.0
// The table in which loads remember their files. See docs/internals/copy.md.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/sql/load_settings.hpp"

namespace sluice::sql {

inline constexpr const char* kLedgerTable = "sluice_load_files";
inline constexpr const char* kLedgerColumns =
    "table_name varchar(191) NOT NULL, entry bigint NOT NULL, file_name text, bytes bigint, row_count bigint, digest text, "
    "loaded_at text, details text";
inline constexpr const char* kLedgerKey = "table_name, entry";

// The entries of one target table, in a ledger that exists.
struct FileLedger {
  using Rows = std::vector<std::vector<std::string>>;
  enum class System : std::uint8_t { kPostgres, kMysql, kSqlite };

  std::string name;    // quoted
  std::string target;  // unquoted
  std::function<Rows(const std::string& query)> select;
  std::function<std::string(std::string_view text)> literal;
  // These serve the deletion of a changed file's rows.
  System system = System::kSqlite;
  std::string schema = {};   // unquoted; only for PostgreSQL
  std::string staging = {};  // the unquoted name of the load's staging table

  struct Known {
    std::uint64_t files = 0;
    std::uint64_t last_entry = 0;
  };
  // Writes the newest entries into the load's directory, for the survey. With `load.source`, it counts at most one entry instead.
  [[nodiscard]] Known export_entries(const LedgerSettings& load) const;
  // The statements that record the load's files, and delete the rows of those that have changed. Run them in its transaction before it
  // adds rows, while the target is locked against other loads.
  // With `clears`, they delete all other entries. Throws if the load must not repeat a file that another load has recorded meanwhile.
  [[nodiscard]] std::vector<std::string> statements(const LedgerSettings& load, bool clears) const;
};

}  // namespace sluice::sql
