// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <unordered_map>

#include "row_writer.hpp"

namespace sluice::postgres {

// One connection to the target database, with the table definitions and statements cached for it.
class SinkSession {
 public:
  SinkSession(const SinkConfig& config, const Context& context);

  [[nodiscard]] Connection& sql() { return sql_; }
  [[nodiscard]] OffsetStore& offsets() { return offsets_; }

  // Starts a transaction and returns what the database already has of the partition.
  [[nodiscard]] Progress begin(const OffsetStore::Key& key);
  // With `optimistic`, rows that should be new are inserted without a conflict clause, which allows COPY.
  void apply(const Record& record, std::string_view topic, Progress& progress, bool optimistic);
  void commit(const OffsetStore::Key& key, const Progress& progress);
  void rollback();

 private:
  [[nodiscard]] TargetTable& table();
  [[nodiscard]] const std::vector<std::string>& upsert_key();
  [[nodiscard]] const Statement& statement();
  void clear_caches();

  const SinkConfig& config_;
  Connection sql_;
  OffsetStore offsets_;
  RecordDecoder decoder_;
  RowWriter writer_;
  std::map<std::pair<std::string, std::string>, TargetTable> tables_;
  std::unordered_map<std::string, Statement> statements_;

  // Buffers for the current record.
  RowChange change_;
  std::string shape_;
  Tuple row_;
  std::vector<std::string> scratch_;
};

}  // namespace sluice::postgres
