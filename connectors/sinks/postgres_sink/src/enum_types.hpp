// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "connectors/lib/postgres/connection.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::postgres {

inline constexpr const char* kOwnEnumComment = "Labels follow the source of a Sluice mirror";

// Creates the source's enums, and adds labels to those that it has created. A transaction cannot use a label that it has added, so a
// second connection commits these changes at once.
class EnumTypes {
 public:
  EnumTypes(Connection& sql, const ConnectionConfig& config, const Context& context) : sql_(sql), config_(config), context_(context) {}

  // Call it before the table is changed. Without the privilege to create an enum, its columns become text.
  void follow(const sql::SchemaChange& change);
  // Commits the schema if it is missing. The second connection could not put an enum in one that the transaction has created.
  void create_schema(const std::string& name);
  // Commits the extension, unless the server refuses it.
  void create_extension(const std::string& name, const std::string& schema);

 private:
  Connection& second();
  void refresh_catalog();
  void create(const cdc::TypeDetails& type);
  void add_labels(const cdc::TypeDetails& type);

  Connection& sql_;
  const ConnectionConfig& config_;
  const Context& context_;
  std::optional<Connection> second_;
};

// The enum under the column's domains, or the array of it. Nothing if the database lacks it.
[[nodiscard]] std::optional<std::string> find_enum(Connection& sql, const sql::TrackedColumn& column);

}  // namespace sluice::postgres
