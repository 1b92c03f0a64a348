// SPDX-License-Identifier: Apache-2.0
#include "rotation/log_name.hpp"

#include <xxhash.h>

#include <algorithm>

namespace sluice::file_source {

LogName parse_log_name(std::string_view path) {
  std::string_view base = path;
  for (const std::string_view suffix : {".tmp", ".gz", ".xz", ".zst", ".bz2", ".lz4", ".zip"}) {
    if (base.ends_with(suffix)) base.remove_suffix(suffix.size());
  }
  const std::size_t separator = base.find_first_of("._-", base.find_last_not_of("0123456789._-:T") + 1);
  const bool numbered = base.find_first_of("0123456789", separator) != std::string_view::npos;
  if (numbered) base = base.substr(0, separator);
  return {.family = std::max(1U, static_cast<std::uint32_t>(XXH3_64bits(base.data(), base.size()))),
          .numbered = numbered,
          .rotated = base.size() < path.size(),
          .copy_rank = path.ends_with(".gz") || path.ends_with(".zst") ? 2 : static_cast<int>(numbered)};
}

}  // namespace sluice::file_source
