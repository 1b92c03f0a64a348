// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/postgres/connection.hpp"
#include "connectors/lib/sql/polling/settings.hpp"

namespace sluice::postgres {

enum class NumericMapping : std::uint8_t { kNone, kPrecisionOnly, kBestFit, kBestFitEagerDouble };
constexpr auto enum_names(NumericMapping /*tag*/) {
  return std::to_array<EnumName<NumericMapping>>({{"none", NumericMapping::kNone},
                                                  {"precision_only", NumericMapping::kPrecisionOnly},
                                                  {"best_fit", NumericMapping::kBestFit},
                                                  {"best_fit_eager_double", NumericMapping::kBestFitEagerDouble}});
}

struct PollingConfig : ConnectionConfig, sql::PollingSettings {
  NumericMapping numeric_mapping = NumericMapping::kNone;

  static void bind(Binding<PollingConfig>& b);
  void validate() const;
};

}  // namespace sluice::postgres
