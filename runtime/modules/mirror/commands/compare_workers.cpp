// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/commands/compare_workers.hpp"

#include <algorithm>
#include <future>
#include <optional>
#include <vector>

#include "runtime/api/http/errc.hpp"

namespace sluice::app {

// Connectors have no common code for a refused connection.
bool may_be_overload(const Error& error) {
  return error.is(http::Errc::kRemoteUnavailable) && std::ranges::none_of(error.context(), [](const auto& item) {
           const auto& [name, value] = item;
           return name == "code" && value == "base.timeout";
         });
}

void CompareWorkers::run(std::size_t count, const Task& task) {
  std::atomic<std::size_t> next = 0;
  const auto work_until_refused = [&]() -> std::optional<std::size_t> {
    for (std::size_t i = next++; i < count; i = next++) {
      if (task(i, /*is_alone=*/false)) continue;
      --threads_;
      return i;
    }
    return std::nullopt;
  };
  const std::size_t wanted = std::min(count, static_cast<std::size_t>(threads_.load()));
  std::vector<std::future<std::optional<std::size_t>>> workers(wanted > 1 ? wanted : 0);
  for (auto& worker : workers) worker = std::async(std::launch::async, work_until_refused);
  for (const auto& worker : workers) worker.wait();
  for (auto& worker : workers) {
    if (const std::optional<std::size_t> refused = worker.get()) task(*refused, /*is_alone=*/true);
  }
  for (std::size_t i = next; i < count; ++i) task(i, /*is_alone=*/true);
}

}  // namespace sluice::app
