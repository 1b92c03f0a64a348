// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/retire.hpp"

#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::chrono::minutes kRetireTimeout{5};

bool stays_after_retirement(const json::value& item) {
  return value_field(item, "kept").is_string();
}

std::uint64_t undelivered_in_retired_topics(const json::value& job) {
  std::uint64_t records = 0;
  for (const json::value& topic : array_field(job, "topics"))
    records += stays_after_retirement(topic) ? 0 : number_or_zero(topic, "undelivered");
  return records;
}

std::string retirement_text(const json::value& job, bool is_done) {
  std::vector<std::string> keys;
  for (const json::value& key : array_field(job, "connectors")) keys.push_back(printable(key.as_string()));
  std::string removed = fmt::format("  the job's record, and the positions of {}\n", fmt::join(keys, ", "));
  std::string kept;
  const auto add = [&](const json::value& item, const std::string& label) {
    if (stays_after_retirement(item)) {
      kept += fmt::format("  {}: {}\n", label, text_field(item, "kept"));
    } else {
      removed += fmt::format("  {}\n", label);
    }
  };
  for (const json::value& topic : array_field(job, "topics")) {
    const std::uint64_t undelivered = number_or_zero(topic, "undelivered");
    add(topic, fmt::format("topic {} ({}{})", text_field(topic, "name"), format_bytes(number_or_zero(topic, "size_bytes")),
                           undelivered == 0 ? "" : fmt::format(", {} undelivered", undelivered)));
  }
  if (value_field(job, "directory").is_string())
    removed += fmt::format("  directory {} ({})\n", text_field(job, "directory"), format_bytes(number_or_zero(job, "size_bytes")));
  for (const json::value& object : array_field(job, "server_objects"))
    add(object, fmt::format("{} at the server of {}", text_field(object, "name"), text_field(object, "connector")));

  std::string text = (is_done ? "Removed:\n" : "To be removed:\n") + removed + (kept.empty() ? "" : "Kept:\n" + kept);
  if (const std::uint64_t lost = undelivered_in_retired_topics(job); lost > 0) {
    text += is_done ? fmt::format("{} undelivered record(s) were deleted.\n", lost)
                    : fmt::format("{} undelivered record(s) would be deleted. To deliver them, restore {} first.\n", lost,
                                  text_field(job, "file"));
  }
  return is_done ? text : text + "Nothing was removed. Add --yes to retire the job.\n";
}

}  // namespace

std::string removed_job_summary(const json::value& job) {
  std::string text = format_bytes(number_or_zero(job, "size_bytes"));
  if (value_field(job, "directory").is_null()) text += fmt::format(" in {} topic(s)", array_field(job, "topics").size());
  if (const std::uint64_t records = undelivered_in_retired_topics(job); records > 0)
    text += fmt::format(", {} undelivered record(s)", records);
  for (const json::value& object : array_field(job, "server_objects"))
    text += fmt::format("; {} at its server", text_field(object, "name"));
  return text;
}

Result<ExitCode> retire_job(const Console& console, const ServerOptions& server, const RetireOptions& options) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  const json::object body{{"dry_run", !options.is_confirmed}, {"keep_server_objects", options.keeps_server_objects}};
  SLUICE_TRY(const auto response,
             remote.post(fmt::format("/api/v1/removed-jobs/{}/retire", http::encode_component(options.job)), body, kRetireTimeout));
  console.print_result(response, retirement_text(value_field(response, "job"), options.is_confirmed));
  return ExitCode::kOk;
}

}  // namespace sluice::app
