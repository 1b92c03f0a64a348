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

// Gives the fields of rows their BSON types in the modes `insert` and `upsert`.
class DescribedRows {
 public:
  struct Row {
    JsonValue fields{};
    const TableSchema* table = nullptr;
    bool has_native_types = false;  // for the columns of `table`
    const InferredFields* inferred = nullptr;
    bool is_id_the_key = false;  // the document's `_id` stands for the field of that name
  };

  explicit DescribedRows(const Context& context) : misfits_(context) {}

  // Appends the row's fields, and the originals of those that do not fit. Throws RecordError.
  void add_fields(Document& document, const Row& row, const Collection& collection);

 private:
  void plan(const TableSchema& table, const Collection& collection);
  // Null if the value is stored as it is.
  [[nodiscard]] const values::Storage* declared_storage(const Row& row, std::string_view field) const;

  // `columns_` follows from these two.
  TableSchema table_;
  std::string collection_;
  std::map<std::string, values::Storage, std::less<>> columns_;
  values::Decoder decoder_;
  values::Value value_;
  values::MisfitReport misfits_;
};

}  // namespace sluice::mongodb_sink
