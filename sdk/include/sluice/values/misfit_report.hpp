// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include <sluice/context.hpp>
#include <sluice/outcome.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::values {

// Shows a lasting condition for each column with values that did not fit: the notice value.rounded or the warning value.replaced.
// Its text never has a value. One thread at a time.
class MisfitReport {
 public:
  explicit MisfitReport(const Context& context) : context_(context) {}
  // For rows that keep all such values in the column `holder`, instead of original_column(). The name must outlive the report.
  MisfitReport(const Context& context, std::string_view holder) : context_(context), holder_(holder) {}

  // Call it for each such value, before the row is stored. It waits until a new condition is durable, and may throw ConnectorError.
  void add(std::string_view table, std::string_view column, Fit fit);
  // Ends the column's conditions, before all its values are written again.
  void resolve(std::string_view table, std::string_view column);

 private:
  const Context& context_;
  std::string_view holder_;
  std::string subject_;
  std::map<std::string, std::int64_t> rounded_us_;  // by subject: when the notice was last seen to be open
};

// For a key's value that does not fit. Rounding it could merge two rows.
[[nodiscard]] RecordError key_misfit(std::string_view table, std::string_view column);

}  // namespace sluice::values
