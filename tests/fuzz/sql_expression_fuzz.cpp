// SPDX-License-Identifier: Apache-2.0
// The text of a default, check or index expression is parsed or refused, in either dialect. A constant uses no column.
#include <cstdint>
#include <cstdlib>

#include "connectors/lib/cutover/expression.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using sluice::cutover::Dialect, sluice::cutover::Expression;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const Dialect dialect : {Dialect::kPostgres, Dialect::kMysql}) {
    const auto expression = Expression::parse(input, dialect);
    if (expression && expression->uses_column("a") && expression->constant() != nullptr) std::abort();
  }
  return 0;
}
