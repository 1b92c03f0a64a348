// SPDX-License-Identifier: Apache-2.0
// Measures transform chains against a bare Boost.JSON loop and the jq command.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/base/result.hpp"

namespace sluice::bench {

// Rates are input records per second of wall time.
struct TransformFigures {
  double bare_per_s = 0;                     // parse and serialize with Boost.JSON
  double fields_per_s = 0;                   // add, rename and delete a field
  double jq_per_s = 0;                       // includes starting the process, as does the command's rate
  std::optional<double> jq_command_per_s{};  // empty if the jq command is missing or fails
  std::uint64_t rss_bytes = 0;               // of this process, after the field chain has seen the records
  std::uint64_t rss_tenfold_bytes = 0;       // and after it has seen ten times as many
};

// `records` is rounded up to whole batches of 1000.
[[nodiscard]] Result<TransformFigures> measure_transforms(std::size_t records);

}  // namespace sluice::bench
