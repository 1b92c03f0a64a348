// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>

#include <sluice/values/decoder.hpp>
#include <sluice/values/misfit_report.hpp>

#include "collections.hpp"
#include "native_types.hpp"

namespace sluice::mongodb_sink {

// Gives the fields of described rows their BSON types in the modes `insert` and `upsert`.
class DescribedRows {
 public:
  explicit DescribedRows(const Context& context) : misfits_(context) {}

  // Appends the row's fields other than `_id`, and the originals of those that do not fit. Throws RecordError.
  void add_fields(Document& document, JsonValue row, const TableSchema& table, const Collection& collection);

 private:
  // `columns_` follows from these two.
  TableSchema table_;
  std::string collection_;
  std::map<std::string, values::Storage, std::less<>> columns_;
  values::Decoder decoder_;
  values::Value value_;
  values::MisfitReport misfits_;
};

}  // namespace sluice::mongodb_sink
