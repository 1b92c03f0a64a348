// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/values/decoder.hpp>
#include <sluice/values/misfit_report.hpp>

#include "connectors/lib/rows/description.hpp"
#include "connectors/lib/sql/record_decoder.hpp"

namespace sluice::sql {

enum class ValueSyntax : std::uint8_t { kPostgres, kMysql };

// Appends a value that is not null as the server reads it. Bytes are not encoded.
void append_stored_text(const values::Value& value, ValueSyntax syntax, std::string& out);

// Decides what happens to a value that does not fit its column: it is replaced and its original is kept, the row is rejected, or the
// server may round it. Fields need their Field::column.
// Changed fields point into this object until the next row starts.
class RowFitter {
 public:
  RowFitter(const SinkSettings& settings, const Context& context, ValueSyntax syntax)
      : settings_(settings), syntax_(syntax), report_(context) {}

  // Fits a row outside `cdc` mode to the columns whose type the sink chose. Returns as add_originals does. Throws RecordError.
  [[nodiscard]] std::vector<std::string> fit_row(RowChange& change, const rows::Description& row);
  // Whether the settings forbid the server to round this row's value for the column, which the fitter has left unchanged.
  [[nodiscard]] bool forbids_rounding(const Column& column, const rows::Description& row) const;
  // The first such value that the server would round, or null.
  [[nodiscard]] const Field* find_rounded(const std::vector<Field>& fields, const rows::Description& row) const;

  void start_row(std::string_view table);
  // Gives the field the nearest value that `storage` holds.
  values::Fit fit(Field& field, const values::Storage& storage, bool has_database_text, const rows::Description* row = nullptr);
  // Call before replacing the field's value in another way.
  void note_misfit(const Field& field, values::Fit fit) { misfits_.push_back({.column = field.column, .value = field.value, .fit = fit}); }
  // Adds and reports the originals since the last call, and a null for the other fields' columns of originals. Returns the columns that the
  // table must gain.
  [[nodiscard]] std::vector<std::string> add_originals(std::vector<Field>& fields);

 private:
  struct Misfit {
    const Column* column;
    JsonValue value;
    values::Fit fit;
  };

  void fit_loaded(Field& field, const rows::Description& row);
  [[nodiscard]] std::string& next_text();
  [[nodiscard]] Field& original_field(const Column& column, std::vector<Field>& fields);

  const SinkSettings& settings_;
  const ValueSyntax syntax_;
  values::MisfitReport report_;
  values::Decoder decoder_;
  values::Value value_;
  JsonDocument constant_;
  const JsonValue null_ = constant_.parse("null");
  std::string_view table_;
  std::vector<Misfit> misfits_;
  std::deque<std::string> texts_;
  std::size_t used_texts_ = 0;
  std::set<std::string> names_;  // they outlive a table's definition
};

}  // namespace sluice::sql
