// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/batch.hpp>

#include <cstdint>
#include <numeric>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <sluice/compare/actions.hpp>
#include <sluice/compare/arguments.hpp>
#include <sluice/outcome.hpp>

namespace sluice::compare {
namespace {

constexpr std::uint64_t kBatchNs = 60'000'000'000;
constexpr std::size_t kBatchRequestsMax = 1000;
constexpr std::size_t kBatchResponseBytesMax = SLUICE_ACTION_RESULT_MAX_BYTES / 2;

std::vector<std::string> split_batch(const ActionRequest& batch) {
  JsonDocument document;
  std::vector<std::string> requests;
  for (const JsonValue item : document.parse(batch.arguments)["requests"]) {
    if (item["requests"].exists() || requests.size() == kBatchRequestsMax)
      reject_request(fmt::format("`requests` takes up to {} requests, each for one table", kBatchRequestsMax));
    item.append_json(requests.emplace_back());
  }
  return requests;
}

}  // namespace

bool is_batch(const ActionRequest& request) {
  if (request.name != kDescribe.name && request.name != kScan.name) return false;
  JsonDocument document;
  return document.parse(request.arguments)["requests"].kind() == JsonKind::kArray;
}

std::string respond_to_batch(const Context& context, const ActionRequest& batch, const Respond& respond,
                             const std::function<void()>& send_queued) {
  const std::vector<std::string> requests = split_batch(batch);
  std::vector<std::string> responses(requests.size(), "null");
  std::vector<std::size_t> waiting(requests.size());
  std::iota(waiting.begin(), waiting.end(), 0);
  const std::uint64_t deadline = context.monotonic_ns() + kBatchNs;
  std::size_t bytes = 0;
  while (!waiting.empty()) {
    for (const std::size_t i : std::exchange(waiting, {})) {
      if (context.monotonic_ns() >= deadline) break;
      try {
        std::string response = respond({.name = batch.name, .arguments = requests[i]});
        bytes += response.size();
        if (bytes <= kBatchResponseBytesMax) responses[i] = std::move(response);
      } catch (const Postponed&) {
        waiting.push_back(i);
      } catch (const OutcomeError&) {
        context.throw_if_cancelled();  // the caller gets any other error when it repeats the request alone
      }
    }
    if (!waiting.empty()) send_queued();
  }
  return fmt::format(R"({{"responses":[{}]}})", fmt::join(responses, ","));
}

}  // namespace sluice::compare
