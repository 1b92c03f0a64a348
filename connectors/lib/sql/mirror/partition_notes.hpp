// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include <fmt/format.h>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "connectors/lib/sql/offset_row.hpp"

namespace sluice::sql {

// A connector's named JSON values in kTablesTable. No connector key has a slash, so the engine does not list these rows.
class PartitionNotes {
 public:
  PartitionNotes(Session& sql, const Dialect& dialect, std::string_view connector)
      : sql_(sql), dialect_(dialect), connector_(sql.literal(fmt::format("{}/partitions", connector))) {}

  [[nodiscard]] std::optional<std::string> find(const std::string& name);
  // Keeps an existing value.
  void add(const std::string& name, const std::string& value);
  // Does nothing if the note is missing.
  void update(const std::string& name, const std::string& value);
  void set(const std::string& name, const std::string& value) {
    add(name, value);
    update(name, value);
  }
  void remove(const std::string& name) { sql_.query(delete_statement(name)); }
  [[nodiscard]] std::string delete_statement(const std::string& name) const;

 private:
  [[nodiscard]] std::string where(const std::string& name) const;

  Session& sql_;
  const Dialect& dialect_;
  const std::string connector_;
};

}  // namespace sluice::sql
