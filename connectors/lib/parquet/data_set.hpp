// SPDX-License-Identifier: Apache-2.0
// Tells which files of a data lake's directory hold its rows.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace sluice::parquet {

// True if the path leads to the bookkeeping or the unfinished output of a query engine. For a Parquet file, every name that Spark hides
// counts. A name does not count if one of `patterns`, which are globs for single names, spells out what hides it.
[[nodiscard]] bool is_hidden(std::string_view path, bool is_parquet, std::span<const std::string> patterns);

// A Delta Lake, Iceberg or Hudi table. Its files include replaced and deleted rows, which only its log can tell from the current ones.
struct LoggedTable {
  std::string_view format{};
  std::string directory{};  // empty, or with a final slash
  std::string log{};        // the directory of the log, with a final slash

  [[nodiscard]] std::string problem() const;
  [[nodiscard]] std::string cure() const;
};

// Returns some of the names in a directory, whose path ends with a slash. There are none if it does not exist.
using ListNames = std::function<std::span<const std::string>(const std::string& directory)>;
// The table that the Parquet file at `path` belongs to, if any.
[[nodiscard]] std::optional<LoggedTable> find_logged_table(std::string_view path, const ListNames& list);

}  // namespace sluice::parquet
