// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/sql/row_fitter.hpp"
#include "type_map.hpp"
#include "value.hpp"

namespace sluice::mysql_sink {

// Converts the values of one PostgreSQL table for the columns of its target. A value that fails sql::check_fit is
// rejected, or goes to the RowFitter if the sink has chosen its column's type.
class ValueFit {
 public:
  // `table` outlives this object. `collation` is named in hints. Without native types, only numbers and times are checked.
  ValueFit(const Table& table, const rows::Description& row, std::string_view collation, sql::RowFitter& fitter, bool fits_values,
           bool allows_rounding);

  // Converted fields point into this object until the next call. Throws RecordError with the migration as its hint.
  // Returns the columns of originals that the table must gain first.
  [[nodiscard]] std::vector<std::string> apply(RowChange& change);

 private:
  struct Pair {
    const Table::Definition* target = nullptr;
    SourceType source = {};
    bool key = false;
    std::string mapped = {};  // the type that create_tables would choose; empty if the source type is unknown
    bool allows_misfits = false;
    bool allows_respelling = false;  // of a key
    values::Storage storage = {};
  };

  void apply(Field& field, bool is_key);
  // Returns false if the value does not fit.
  [[nodiscard]] bool convert(const Pair& pair, Field& field);
  [[nodiscard]] values::Fit check(const Pair& pair, std::string_view text) const;
  [[nodiscard]] bool convert_array(const Pair& pair, Field& field);
  [[nodiscard]] bool convert_number(const Pair& pair, Field& field);
  [[nodiscard]] bool convert_time(const Pair& pair, Field& field);
  void replace(Field& field, std::string text);
  [[noreturn]] void reject(const Pair& pair) const;

  const Table& table_;
  const std::string collation_;
  sql::RowFitter& fitter_;
  const bool allows_rounding_;
  std::map<std::string, Pair, std::less<>> pairs_;
  std::deque<std::string> converted_;
};

}  // namespace sluice::mysql_sink
