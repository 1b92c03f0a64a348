// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/group_commands.hpp"

#include <fmt/format.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

constexpr std::string_view kGroupDryRunNote = "nothing was changed; add --yes to proceed\n";

Result<std::string> group_target(const std::string& name) {
  if (name.empty()) return fail(Errc::kInvalidArgument, "the group name is empty");
  // libcurl would resolve the names "." and ".." as paths.
  std::string encoded;
  for (const char c : http::encode_component(name)) encoded += c == '.' ? std::string("%2E") : std::string(1, c);
  return "/api/v1/groups/" + encoded;
}

std::string total_group_lag(const json::value& group) {
  return text_field(group, "lag_records") + (number_or_zero(group, "unknown_lag_partitions") > 0 ? "+" : "");
}

std::string group_warnings(const json::value& group) {
  std::string text;
  if (const std::uint64_t expired = number_or_zero(group, "expired_records"); expired > 0) {
    text += fmt::format("\n{} record(s) were deleted before the group committed them; check the topics' retention\n", expired);
  }
  for (const json::value& partition : array_field(group, "partitions")) {
    if (value_field(partition, "next_offset").is_null()) continue;
    if (number_or_zero(partition, "committed_offset") <= number_or_zero(partition, "next_offset")) continue;
    text += fmt::format("\nthe offset of {} partition {} is beyond the end of the log; run `sluice group reset`\n",
                        text_field(partition, "topic"), text_field(partition, "partition"));
  }
  return text;
}

std::string group_text(const json::value& group) {
  std::string text = describe({{"group", text_field(group, "name")},
                               {"state", text_field(group, "state")},
                               {"type", text_field(group, "protocol_type")},
                               {"assignor", text_field(group, "protocol")},
                               {"generation", text_field(group, "generation")},
                               {"lag", total_group_lag(group)}});
  Table partitions({"TOPIC", "PARTITION", "COMMITTED", "NEXT", "LAG", "EXPIRED", "MEMBER"});
  for (const json::value& row : array_field(group, "partitions")) {
    partitions.add({text_field(row, "topic"), text_field(row, "partition"), text_field(row, "committed_offset"),
                    text_field(row, "next_offset"), text_field(row, "lag_records"), text_field(row, "expired_records"),
                    text_field(row, "member_id")});
  }
  Table members({"MEMBER", "INSTANCE", "CLIENT", "HOST"});
  for (const json::value& row : array_field(group, "members")) {
    members.add({text_field(row, "member_id"), text_field(row, "instance_id"), text_field(row, "client_id"), text_field(row, "host")});
  }
  if (!partitions.empty()) text += "\n" + partitions.text();
  if (!members.empty()) text += "\n" + members.text();
  return text + group_warnings(group);
}

}  // namespace

Result<ExitCode> group_list(const Console& console, const Remote& remote, const GroupOptions& /*options*/) {
  SLUICE_TRY(const auto response, remote.get("/api/v1/groups"));
  Table table({"GROUP", "STATE", "MEMBERS", "TOPICS", "LAG", "EXPIRED"});
  for (const json::value& group : array_field(response, "groups")) {
    table.add({text_field(group, "name"), text_field(group, "state"), text_field(group, "member_count"),
               std::to_string(array_field(group, "topics").size()), total_group_lag(group), text_field(group, "expired_records")});
  }
  console.print_result(response, table.empty() ? "no consumer groups\n" : table.text());
  return ExitCode::kOk;
}

Result<ExitCode> group_describe(const Console& console, const Remote& remote, const GroupOptions& options) {
  SLUICE_TRY(const std::string target, group_target(options.name));
  SLUICE_TRY(const auto group, remote.get(target));
  console.print_result(group, group_text(group));
  return ExitCode::kOk;
}

Result<ExitCode> group_delete(const Console& console, const Remote& remote, const GroupOptions& options) {
  SLUICE_TRY(const std::string target, group_target(options.name));
  const std::string& topic = options.target.topic;
  json::object body{{"dry_run", !options.confirmed}};
  if (!topic.empty()) body["topic"] = topic;
  SLUICE_TRY(const auto response, remote.remove(target, body));
  const std::string name = printable(options.name);
  const std::string count = text_field(response, "offsets");
  const std::string what = topic.empty() ? fmt::format("group {} with {} offset(s)", name, count)
                                         : fmt::format("{} offset(s) of group {} for {}", count, name, printable(topic));
  console.print_result(
      response, options.confirmed ? fmt::format("deleted {}\n", what) : fmt::format("would delete {}\n  {}", what, kGroupDryRunNote));
  return ExitCode::kOk;
}

Result<ExitCode> group_reset(const Console& console, const Remote& remote, const GroupOptions& options) {
  SLUICE_TRY(const std::string target, group_target(options.name));
  SLUICE_TRY(json::value body, seek_body(options.target));
  body.as_object()["dry_run"] = !options.confirmed;
  SLUICE_TRY(const auto response, remote.post(target + "/reset", body));
  Table table({"TOPIC", "PARTITION", "FROM", "TO"});
  for (const json::value& row : array_field(response, "partitions")) {
    table.add({text_field(row, "topic"), text_field(row, "partition"), text_field(row, "previous_offset"), text_field(row, "offset")});
  }
  console.print_result(response, fmt::format("{}\n{}", table.text(), options.confirmed ? "the offsets were reset\n" : kGroupDryRunNote));
  return ExitCode::kOk;
}

}  // namespace sluice::app
