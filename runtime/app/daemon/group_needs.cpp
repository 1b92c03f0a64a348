// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/group_needs.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/daemon/local_api.hpp"

namespace sluice::app {
namespace {

std::string target_of_group(std::string_view name) {
  std::string target = "/api/v1/groups/";
  for (const char byte : name) target += fmt::format("%{:02X}", static_cast<unsigned char>(byte));
  return target;
}

}  // namespace

void GroupNeedsReader::connect(const http::Router& router) {
  const std::lock_guard lock(mutex_);
  router_ = router;
}

void GroupNeedsReader::disconnect() {
  stop_.request_stop();
  const std::lock_guard lock(mutex_);
  router_.reset();
}

Result<pipeline::GroupNeeds> GroupNeedsReader::read() {
  const std::lock_guard lock(mutex_);
  if (stop_.stop_requested()) return fail(http::Errc::kNoDaemon, "the daemon is stopping");
  pipeline::GroupNeeds needs;
  if (!router_) return needs;
  const Remote api = remote_in_process(*router_, stop_.get_token());
  SLUICE_TRY(const boost::json::value groups, api.get("/api/v1/groups"));
  const auto may_be_freed = [](const boost::json::value& topic) { return !std::string_view(topic.as_string()).starts_with("kafka/"); };
  for (const boost::json::value& summary : array_field(groups, "groups")) {
    if (std::ranges::none_of(array_field(summary, "topics"), may_be_freed)) continue;
    SLUICE_TRY(const boost::json::value group, api.get(target_of_group(summary.at("name").as_string())));
    for (const boost::json::value& partition : array_field(group, "partitions")) {
      // A member that has committed nothing needs every record.
      const Offset committed(number_or_zero(partition, "committed_offset"));
      const std::pair key(text_field(partition, "topic"), static_cast<std::uint32_t>(number_or_zero(partition, "partition")));
      Offset& needed = needs.try_emplace(key, committed).first->second;
      needed = std::min(needed, committed);
    }
  }
  return needs;
}

}  // namespace sluice::app
