// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/sql/polling/settings.hpp"

namespace sluice::sql {

// Every row up to and including these cursor values has been read. Empty at the first start.
using CursorValues = std::vector<std::string>;

// The state of a polling source: the cursor of each table. Each row stores a copy, which shares the cursors of the other tables.
class Cursors {
 public:
  // Throws FatalError with `error_code` if the state is corrupt, or belongs to another table or other cursor columns.
  Cursors(const PollingSettings& settings, std::optional<std::string_view> state, std::string_view error_code);

  // `table` is a position in PollingSettings::relations.
  [[nodiscard]] const CursorValues& of(std::size_t table) const { return table == current_ ? values_ : (*others_)[table]; }
  void advance(std::size_t table, CursorValues values);
  // PollingSettings::trim_padding at the first start.
  [[nodiscard]] bool trims_padding() const { return trims_padding_; }
  [[nodiscard]] std::string encode() const;

 private:
  const PollingSettings* settings_;
  bool trims_padding_;
  std::shared_ptr<const std::vector<CursorValues>> others_;
  std::size_t current_ = 0;
  CursorValues values_;  // of the table `current_`
};

}  // namespace sluice::sql
