// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/errc.hpp"

#include <array>

namespace sluice::definitions {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 4> kTable{{
      {"definition.not_found", ErrorKind::kNotFound,
       "The connector or version does not exist. Run `sluice connector list` or `sluice connector versions KEY` to see which do."},
      {"definition.exists", ErrorKind::kConflict,
       "A connector with this key exists. Choose another key, or update it with `sluice connector apply`."},
      {"definition.managed_elsewhere", ErrorKind::kConflict,
       "Each connector is managed by a file, the API or the provider, and the others cannot change it. Change it where it is defined."},
      {"definition.version_conflict", ErrorKind::kConflict,
       "Another request changed the connector first, so nothing was stored. Read it with `sluice connector show KEY` and repeat your "
       "change."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::definitions
