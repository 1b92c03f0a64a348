// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/debezium/losses.hpp"
#include "connectors/lib/debezium/name_filter.hpp"
#include "settings.hpp"

namespace sluice::mongodb_source {

using Collection = debezium::TableId;  // `schema` is the database

// Applies Debezium's include and exclude lists. The signal collection always passes.
class CollectionFilter {
 public:
  // Throws ConfigError if an expression is invalid.
  explicit CollectionFilter(const DebeziumOptions& options);

  [[nodiscard]] bool selects_database(const std::string& name) const;
  [[nodiscard]] bool selects(const Collection& collection) const;
  // The same filter for the server, so that other collections' events cost no traffic and cannot be too large.
  [[nodiscard]] Bson match_stage() const;

 private:
  const DebeziumOptions& options_;
  debezium::RegexList included_databases_;
  debezium::RegexList excluded_databases_;
  debezium::RegexList included_collections_;
  debezium::RegexList excluded_collections_;
};

}  // namespace sluice::mongodb_source
