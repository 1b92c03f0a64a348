// SPDX-License-Identifier: Apache-2.0
#include "polling_config.hpp"

#include "connectors/lib/cdc/padding.hpp"

namespace sluice::postgres {

void PollingConfig::bind(Binding<PollingConfig>& b) {
  bind_connection(b);
  bind_polling(b, "Table or view to read, written as in SQL.");
  b.optional<bool>("trim_padding", &PollingConfig::trim_padding, false, cdc::kTrimPaddingDescription);
  b.optional("numeric_mapping", &PollingConfig::numeric_mapping, NumericMapping::kNone,
             "In Connect's format, which `numeric` columns become integers or doubles, as with its `numeric.mapping`.");
}

void PollingConfig::validate() const {
  validate_connection();
  validate_polling();
}

}  // namespace sluice::postgres
