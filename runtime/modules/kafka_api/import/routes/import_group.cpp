// SPDX-License-Identifier: Apache-2.0
// Commits the offsets that a group has in the old cluster, but never over the progress that it made in Sluice.
#include <sluice/base64.hpp>

#include "core/client/answer.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/modules/kafka_api/groups/admin/errc.hpp"
#include "runtime/modules/kafka_api/groups/coordinator.hpp"
#include "runtime/modules/kafka_api/import/routes/import_service.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::chrono::seconds kImportGroupWait{3};
// Marks a commit of an import, which a later one may replace. Clients never see a commit's leader epoch.
constexpr std::int32_t kImportedLeaderEpoch = INT32_MIN;

Result<void> check_imported_commit(kafka_api::GroupError error) {
  using enum kafka_api::GroupError;
  switch (error) {
    case kNone:
      return {};
    case kNotCoordinator:
      return fail(kafka_api::GroupErrc::kNotCoordinator, "the group coordinator is not reachable");
    case kInvalidGroupId:
      return fail(http::Errc::kBadRequest, fmt::format("a group name must be 1 to {} bytes of UTF-8", kafka_api::GroupLimits().name_bytes));
    case kOffsetMetadataTooLarge:
      return fail(http::Errc::kBadRequest,
                  fmt::format("an offset's metadata exceeds {} characters", kafka_api::GroupLimits().offset_metadata_characters));
    case kInvalidCommitOffsetSize:
      return fail(http::Errc::kBadRequest, "the coordinator has reached its limit of groups or offsets; delete unused groups");
    default:
      return fail(kafka_api::GroupErrc::kUnavailable, fmt::format("the group coordinator returned error {}", static_cast<int>(error)));
  }
}

template <typename Parameter, typename T>
Result<T> call_group_table(kafka_api::GroupCoordinator& groups, void (kafka_api::GroupTable::*method)(Parameter, kafka_api::GroupReply<T>),
                           std::remove_cvref_t<Parameter> call) {
  groups.await_load(kImportGroupWait);
  SLUICE_TRY(T result,
             client::Answer<T>::wait(kImportGroupWait, [&](auto done) { groups.call(method, std::move(call), std::move(done)); }));
  SLUICE_CHECK(check_imported_commit(result.error));
  return result;
}

Result<kafka_api::CommitCall::Item> imported_commit(const kafka_api::TopicSet& topics, const json::object& fields) {
  SLUICE_TRY(const ImportPartition partition, ImportPartition::find(topics, fields));
  SLUICE_TRY(const std::uint64_t offset, import_number(fields, "offset"));
  SLUICE_TRY(const auto encoded, http::string_field(fields, "metadata"));
  const std::optional<std::string> metadata = base64_decode(encoded.value_or(""));
  if (!metadata) return fail(http::Errc::kBadRequest, "the field 'metadata' must be base64");
  return kafka_api::CommitCall::Item{.key = {partition.topic->name, narrow<std::int32_t>(partition.index)},
                                     .value = {.incarnation = partition.topic->incarnation,
                                               .offset = narrow<std::int64_t>(offset),
                                               .leader_epoch = kImportedLeaderEpoch,
                                               .metadata = *metadata}};
}

}  // namespace

Result<http::Response> import_group(const ImportService& service, const http::Request& request) {
  SLUICE_TRY(const auto body, http::body_object(request, {"offsets"}));
  SLUICE_TRY(const auto items, import_items(body, "offsets"));
  SLUICE_TRY(const auto topics, service.catalog());
  const kafka_api::GroupCaller caller{request.parameters.at("group")};
  SLUICE_CHECK(service.groups.create_topic());
  SLUICE_TRY(const auto found, call_group_table(service.groups, &kafka_api::GroupTable::describe, caller));
  kafka_api::CommitCall commit{.from = {.caller = caller}};
  json::array conflicts;
  for (std::size_t i = 0; i < items.size(); ++i) {
    SLUICE_TRY(auto item, imported_commit(*topics, *items[i]));
    const auto known = found.group.offsets.find(item.key);
    const bool has_offset = known != found.group.offsets.end() && known->second.incarnation == item.value.incarnation;
    const kafka_api::CommittedOffset* stored = has_offset ? &known->second : nullptr;
    if (has_offset && stored->offset == item.value.offset && stored->metadata == item.value.metadata) continue;
    if (found.group.membership.members.empty() && (!has_offset || stored->leader_epoch == kImportedLeaderEpoch)) {
      commit.items.push_back(std::move(item));
    } else {
      conflicts.push_back(json::object{{"index", i}, {"offset", has_offset ? stored->offset : -1}});
    }
  }
  if (!commit.items.empty()) {
    SLUICE_TRY(const auto status, call_group_table(service.groups, &kafka_api::GroupTable::commit, std::move(commit)));
    for (const kafka_api::GroupError error : status.items) SLUICE_CHECK(check_imported_commit(error));
  }
  return http::json_response(json::object{{"member_count", found.group.membership.members.size()}, {"conflicts", std::move(conflicts)}});
}

}  // namespace sluice::app
