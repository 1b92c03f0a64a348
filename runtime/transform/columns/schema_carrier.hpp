// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>

#include "runtime/transform/columns/column_edit.hpp"

namespace sluice::transform {

// Keeps the description of a record's table true to what a chain makes of the record. docs/reference/column-types.md has the rules.
//
// It writes cdc::kTableSchemaHeader. Existing targets depend on the older headers, so it edits only the full form of a mirror's columns.
class SchemaCarrier {
 public:
  // What the chain knew about a record before its first step.
  struct Input {
    std::string_view decoded_types{};  // the decoder's description of the payload
    bool is_change_event = false;
    Value row{};  // a copy, if the steps may change any field of a record with an older header
  };

  void add_step(const Value& step);
  // `keeps_input` and `keeps_output` tell whether the two formats are JSON's own, in which a description holds.
  void set_formats(bool keeps_input, bool keeps_output);
  // Adds the types that the steps know to each description, and describes a row that had none. Call it after the last add_step().
  void describe_known_fields();

  // Call it once the event has its payload and headers.
  [[nodiscard]] Input read(const Event& event, std::string_view decoded_types, Arena& arena) const;
  // Corrects the headers of `output`, which was made from `event`.
  [[nodiscard]] Result<void> describe(const Input& input, const Event& event, RecordView& output, Arena& arena);

 private:
  struct Edited {
    TableSchema table{};
    std::string text{};
    bool differs = false;
    bool has_opaque_step = false;
  };

  [[nodiscard]] const Edited& edited(std::string_view text, bool is_from_database, EditedRow row);
  // The header's value, or empty for none.
  [[nodiscard]] std::string_view description(const Input& input, const Event& event, const HeadersView& headers, Arena& arena);
  // Completes a result of description(). The result is valid until the next call.
  [[nodiscard]] std::string_view with_known_fields(std::string_view text, const Event& event, const HeadersView& headers);
  // The new value of cdc::kColumnsHeader, or empty if it stays. It is valid until the next call.
  [[nodiscard]] Result<std::string_view> mirrored_columns(const HeadersView& headers);

  std::vector<ColumnEdit> edits_;
  bool has_opaque_step_ = false;
  bool keeps_input_ = true;
  bool keeps_output_ = true;
  std::map<std::string, Edited, std::less<>> known_;
  std::size_t known_bytes_ = 0;
  std::map<std::string, std::string, std::less<>> mirrored_;
  std::size_t mirrored_bytes_ = 0;
  std::string key_;
  Headers headers_;  // of one call of describe()
  TableSchema known_fields_;
  std::string known_fields_text_;  // empty if there are none
  std::map<std::string, std::string, std::less<>> completed_;
  std::size_t completed_bytes_ = 0;
};

}  // namespace sluice::transform
