// SPDX-License-Identifier: Apache-2.0
#include "core/storage/errc.hpp"

#include <array>

namespace sluice::storage {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 2> kTable{{
      {"storage.locked", ErrorKind::kConflict,
       "Another process is using this data directory. Stop it first; the message gives its process id."},
      {"storage.no_witness", ErrorKind::kInvalidInput,
       "The runtime directory is unsuitable for telling a process crash from a power loss. After a crash, each active partition will "
       "therefore skip a range of offsets. Use a directory on a tmpfs that only the daemon's user can write to."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::storage
