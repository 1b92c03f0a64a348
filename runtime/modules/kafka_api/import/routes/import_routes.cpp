// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/import/routes/import_routes.hpp"

#include "core/client/answer.hpp"
#include "core/metadata/errc.hpp"
#include "core/node/node.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/modules/kafka_api/import/routes/import_service.hpp"

namespace sluice::app {
namespace {

constexpr std::uint64_t kImportBodyBytesMax = 16ULL << 20;
constexpr std::uint64_t kImportGroupBytesMax = 4ULL << 20;
constexpr std::size_t kImportItemsMax = 1024;

}  // namespace

Result<kafka_api::TopicSetPtr> ImportService::catalog() const {
  SLUICE_TRY(auto current, client::Answer<kafka_api::TopicSetPtr>::wait(client::kOperationDeadline,
                                                                        [&](auto done) { topics->refresh(std::move(done)); }));
  if (node.feature_level() < metadata::FeatureLevel::kStatePatches)
    return fail(metadata::Errc::kFeatureLevel, "an import needs feature level 3. Run `sluice cluster upgrade`");
  return current;
}

Result<ImportPartition> ImportPartition::find(const kafka_api::TopicSet& topics, const boost::json::object& fields) {
  SLUICE_TRY(const auto name, http::string_field(fields, "name"));
  SLUICE_TRY(const std::uint64_t incarnation, import_number(fields, "incarnation"));
  SLUICE_TRY(const std::uint64_t index, import_number(fields, "partition"));
  const kafka_api::Topic* topic = topics.find(name.value_or(""));
  if (topic == nullptr || topic->stored.incarnation.value() != incarnation || index >= topic->stored.groups.size())
    return fail(client::Errc::kPartitionNotFound, "the partition does not exist in Sluice, or its topic was deleted");
  return ImportPartition{&topic->stored, narrow<std::uint32_t>(index)};
}

Result<std::uint64_t> import_number(const boost::json::object& fields, std::string_view name) {
  SLUICE_TRY(const auto number, http::number_field(fields, name, 0, INT64_MAX));
  if (!number) return fail(http::Errc::kBadRequest, fmt::format("the field '{}' is required", name));
  return *number;
}

Result<std::vector<const boost::json::object*>> import_items(const boost::json::object& fields, std::string_view name) {
  const boost::json::value* list = fields.if_contains(name);
  const auto is_object = [](const boost::json::value& item) { return item.is_object(); };
  if (list == nullptr || !list->is_array() || list->get_array().size() > kImportItemsMax ||
      !std::ranges::all_of(list->get_array(), is_object))
    return fail(http::Errc::kBadRequest, fmt::format("the field '{}' must be an array of at most {} objects", name, kImportItemsMax));
  std::vector<const boost::json::object*> items;
  for (const boost::json::value& item : list->get_array()) items.push_back(&item.get_object());
  return items;
}

void add_import_routes(http::Router& router, node::Node& node, client::Client& client, client::LeaderClient& log,
                       kafka_api::GroupCoordinator& groups) {
  const ImportService service{node, client, groups, std::make_shared<kafka_api::Topics>(log)};
  const auto add = [&](const char* method, const char* pattern, decltype(&import_topic) handle, std::uint64_t bytes_max) {
    router.add({method, pattern, http::answer_with(std::bind_front(handle, service)), bytes_max});
  };
  add("POST", "/api/v1/import/topics", import_topic, http::kBodyBytesMaxDefault);
  add("GET", "/api/v1/import/topics/{name}", describe_imported_topic, http::kBodyBytesMaxDefault);
  add("GET", "/api/v1/import/topics/{name}/digests", read_import_digests, http::kBodyBytesMaxDefault);
  add("POST", "/api/v1/import/records", import_records, kImportBodyBytesMax);
  add("POST", "/api/v1/groups/{group}/import", import_group, kImportGroupBytesMax);
}

}  // namespace sluice::app
