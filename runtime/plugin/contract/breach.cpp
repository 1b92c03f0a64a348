// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/contract/breach.hpp"

#include <fmt/format.h>

namespace sluice::contract {

std::optional<std::string> Breach::text() const {
  const Rule rule = rule_.load(std::memory_order_acquire);
  const std::string where = during_ == nullptr ? "in a background thread" : fmt::format("in `{}`", during_);
  switch (rule) {
    case Rule::kNone:
      return std::nullopt;
    case Rule::kKeptPointer:
      return fmt::format("{} the plugin used a buffer borrowed by `{}` after that call returned; copy data to keep it", where, function_);
    case Rule::kKeptWriter:
      return fmt::format("{} the plugin reported a result for `{}` after that call returned, or from another thread", where, function_);
    case Rule::kWorkerOnly:
      return fmt::format("{} the plugin called the host's `{}`, which is allowed only during a call from the host, on that call's thread",
                         where, function_);
    case Rule::kAfterClose:
      return fmt::format("{} the plugin called the host's `{}` after `close` had returned: `close` must end the plugin's threads", where,
                         function_);
  }
  return std::nullopt;
}

}  // namespace sluice::contract
