// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include <sluice/values/decoder.hpp>
#include <sluice/values/misfit_report.hpp>

#include "indexes.hpp"
#include "typed_indexes.hpp"

namespace sluice::elasticsearch_sink {

// Writes the rows of described tables to typed indexes, outside cdc mode.
class DescribedRows {
 public:
  DescribedRows(Cluster& cluster, Indexes& indexes, const Context& context)
      : context_(context), indexes_(indexes), typed_(cluster), misfits_(context) {}

  // An index may have been deleted or rolled over since the last batch.
  void begin_batch();
  // Appends the row's document. Returns false instead if the index is not typed, because it already had documents.
  [[nodiscard]] bool append(const std::string& index, const TableSchema& table, JsonValue row, bool is_partial, std::string& out);

 private:
  struct Plan {
    std::vector<TableColumn> described;
    std::map<std::string, mirror::StoredColumn, std::less<>> columns;
  };

  [[nodiscard]] bool adopt(const std::string& index);
  [[nodiscard]] Plan& plan_for(const std::string& index, const TableSchema& table);
  [[nodiscard]] values::Fit append_value(const std::string& index, const std::string& column, std::string& out);
  void report(const std::string& index, const TableColumn& column, values::Fit fit);

  const Context& context_;
  Indexes& indexes_;
  TypedIndexes typed_;
  values::MisfitReport misfits_;
  values::Decoder decoder_;
  values::Value value_;
  JsonDocument json_;
  std::set<std::string> hidden_;       // the indexes with a condition
  std::map<std::string, Plan> plans_;  // by index
};

}  // namespace sluice::elasticsearch_sink
