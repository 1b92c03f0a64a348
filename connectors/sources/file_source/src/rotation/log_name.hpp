// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>

namespace sluice::file_source {

// What a path says about rotation. app.log, app.log.1, app.log-20300102.gz and app.log.tmp in one directory form a family.
struct LogName {
  std::uint32_t family = 0;  // hash of the path without those suffixes; stored in the state; never 0
  bool numbered = false;     // has a number or date suffix
  bool rotated = false;      // has any of those suffixes
  int copy_rank = 0;         // 0 active, 1 numbered, 2 compressed: rotation only copies a file to a higher rank
};

[[nodiscard]] LogName parse_log_name(std::string_view path);

}  // namespace sluice::file_source
