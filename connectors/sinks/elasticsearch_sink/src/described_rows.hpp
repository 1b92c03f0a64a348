// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/json_writer.hpp>
#include <sluice/values/decoder.hpp>
#include <sluice/values/misfit_report.hpp>

#include "copied_mappings.hpp"
#include "indexes.hpp"
#include "typed_indexes.hpp"

namespace sluice::elasticsearch_sink {

// A member that the sink adds to a document.
struct AddedTime {
  std::string_view field{};  // empty for none
  std::string text{};
};

// Writes described and inferred fields to typed indexes, outside cdc mode.
class DescribedRows {
 public:
  DescribedRows(Cluster& cluster, Indexes& indexes, const Context& context, bool infers, bool maps_unsigned, bool maps_nested_text)
      : context_(context),
        infers_(infers),
        maps_nested_text_(infers && maps_nested_text),
        indexes_(indexes),
        typed_(cluster, maps_unsigned),
        misfits_(context) {}

  // An index may have been deleted or rolled over since the last batch.
  void begin_batch();
  // For a row with documents::kMappingHeader: gives a new or typed index those mappings. Returns the columns that they do not cover,
  // which are valid until the next call.
  [[nodiscard]] const TableSchema& copy_mappings(const std::string& index, const TableSchema& table, std::string_view mappings);
  // Writes the row's document. Returns false instead if the index is not typed, because it already had documents.
  [[nodiscard]] bool write(const std::string& index, const TableSchema& table, JsonValue row, const AddedTime& time, bool is_partial,
                           JsonWriter& json);

 private:
  struct Column {
    mirror::StoredColumn stored;
    Type type;                             // kUnknown if it is inferred
    std::optional<values::Storage> lists;  // for an inferred field, whose values may be single or lists
  };
  struct Plan {
    std::optional<bool> is_typed;  // unknown until a row needs it
    bool has_added_time = false;   // its field is mapped
    std::optional<std::vector<TableColumn>> described;
    // An entry without a value is a field that is sent as it is.
    std::map<std::string, std::optional<Column>, std::less<>> columns;
    std::set<std::string, std::less<>> copied;  // the values of documents::kMappingHeader
  };

  [[nodiscard]] bool adopt(const std::string& index);
  [[nodiscard]] Plan& plan_for(const std::string& index, const TableSchema& table, JsonValue row);
  void plan_described(const std::string& index, const TableSchema& table, JsonValue row, Plan& plan);
  void plan_inferred(const std::string& index, JsonValue row, Plan& plan);
  [[nodiscard]] values::Fit append_value(const std::string& index, const Column& column, JsonValue field, const TableSchema& table,
                                         std::string& out);
  void report(const std::string& index, const TableColumn& column, values::Fit fit);

  const Context& context_;
  const bool infers_;
  const bool maps_nested_text_;
  Indexes& indexes_;
  TypedIndexes typed_;
  values::MisfitReport misfits_;
  values::Decoder decoder_;
  values::Value value_;
  JsonDocument json_;
  TableSchema rest_;
  CopiedTypes copied_types_;
  std::set<std::string> hidden_;       // the indexes with a condition
  std::map<std::string, Plan> plans_;  // by index
};

}  // namespace sluice::elasticsearch_sink
