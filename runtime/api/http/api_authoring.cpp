// SPDX-License-Identifier: Apache-2.0
// Routes that help to write a definition: the installed plugins, and a preview of transforms.
#include <set>

#include <fmt/format.h>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/preview_json.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/kafka_topics.hpp"
#include "runtime/config/transform_config.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/urls/url_setting.hpp"
#include "runtime/definitions/service.hpp"
#include "runtime/pipeline/transforms/step_notices.hpp"
#include "runtime/plugin/plugin.hpp"

namespace sluice::http {
namespace json = boost::json;
namespace {

constexpr std::size_t kPreviewRecordsMax = 100;
constexpr std::uint64_t kPreviewBodyBytesMax = 4U << 20;
constexpr std::size_t kPreviewResponseBytesMax = 16U << 20;
constexpr std::chrono::seconds kPreviewTimeMax{30};

// What a form for a job needs to know. Planning the job reports an invalid declaration.
json::object job_form_json(const plugin::ConnectorDescriptor& connector) {
  const auto type = connector.is_sink ? config::ConnectorType::kSink : config::ConnectorType::kSource;
  const auto declaration =
      config::read_job_declaration({connector.id, type, connector.config_schema_json}, "").value_or(config::JobDeclaration());
  const json::object defaults = config::default_settings(declaration, config::kNewestEdition, /*is_in_job=*/true, {});
  return {{"examples", config::object_at(declaration.start, "plugin_config")},
          {"defaults", config::object_at(defaults, "plugin_config")},
          {"topics", declaration.topics},
          {"lists_tables", !declaration.tables.all.empty()}};
}

json::object descriptor_json(const plugin::ConnectorDescriptor& connector) {
  const auto type = connector.is_sink ? config::ConnectorType::kSink : config::ConnectorType::kSource;
  return {{"id", connector.id},
          {"type", connector.is_sink ? "sink" : "source"},
          {"summary", connector.summary},
          {"node_local", connector.node_local},
          {"ordered", connector.ordered},
          {"parallel", connector.parallel},
          {"job", job_form_json(connector)},
          {"config_schema", config::schema_with_url({connector.id, type, connector.config_schema_json})}};
}

Response list_plugins(Api& api) {
  json::array plugins;
  json::array errors;
  std::set<std::string> seen;  // the first directory of the search path wins
  for (const auto& [file, description] : api.plugins.list()) {
    const std::string id = file.stem().string();
    if (!seen.insert(id).second) continue;
    if (!description) {
      errors.push_back(json::object{{"id", id}, {"error", description.error().message()}});
      continue;
    }
    json::array connectors;
    for (const auto& connector : description->connectors) connectors.push_back(descriptor_json(connector));
    plugins.push_back(json::object{{"id", id}, {"version", description->version}, {"connectors", connectors}});
  }
  return json_response(json::object{{"plugins", plugins}, {"errors", errors}});
}

Result<std::vector<Record>> sample_records(json::value& given) {
  json::array* items = given.if_array();
  if (items == nullptr || items->empty() || items->size() > kPreviewRecordsMax)
    return fail(Errc::kBadRequest, fmt::format("'records' must be an array of 1 to {} records", kPreviewRecordsMax));
  std::vector<Record> records;
  for (json::value& item : *items) {
    if (json::object* fields = item.if_object()) {
      fields->erase("offset");
      fields->erase("timestamp");
    }
    auto parsed = record_from_json(json::serialize(item));
    if (!parsed) return fail(Errc::kBadRequest, fmt::format("records[{}]: {}", records.size(), parsed.error().message()));
    records.push_back(std::move(parsed->record));
  }
  return records;
}

// The request's topic, or else the definition's first.
Result<client::TopicName> preview_topic(const json::object& body, const json::value& definition) {
  SLUICE_TRY(const auto given, string_field(body, "topic"));
  if (given) return client::parse_topic_name(*given);
  const auto first = [&](const std::string& key, std::string_view fallback) {
    boost::system::error_code absent;
    const json::value* found = definition.find_pointer("/streams/0/" + key, absent);
    return std::string(found != nullptr && found->is_string() ? std::string_view(found->get_string()) : fallback);
  };
  return config::from_kafka_name(first("kafka_topic", ""))
      .value_or(client::TopicName{first("stream", client::kKafkaStream), first("topic", "preview")});
}

Result<Response> preview_transforms(Api& api, const Request& request) {
  SLUICE_TRY(auto body, body_object(request, {"definition", "records", "topic"}));
  SLUICE_TRY(const auto records, sample_records(body["records"]));
  SLUICE_TRY(const auto document, definitions::require_document(body["definition"]));
  SLUICE_TRY(const auto name, preview_topic(body, document.values));
  const std::string& topic = name.topic;
  SLUICE_TRY(auto connector, api.definition_service.transforms_of(document));
  if (connector.transforms_json.empty()) connector.transforms_json = R"({"input_format": "raw"})";
  boost::system::error_code absent;
  const json::value* type = body["definition"].find_pointer("/type", absent);
  if (type != nullptr && *type == "sink") connector.type = config::ConnectorType::kSink;
  SLUICE_TRY(const auto chain, config::make_chain(connector));
  const std::stop_callback on_stop(request.stop, [&] { chain->cancel(); });
  const auto deadline = api.clock.monotonic() + kPreviewTimeMax;
  std::string results;
  pipeline::StepNotices notices(connector.secrets);
  for (const Record& record : records) {
    if (!results.empty()) results += ',';
    const RecordView view = record.view();
    chain->run({&view, 1}, {.topic = topic, .stream = name.stream, .trace = true}, [&](std::size_t, const transform::Transformed& result) {
      results += preview_json(view, result.trace, pipeline::check_outputs(result, topic, connector));
      notices.note(result.tolerated, {});
    });
    if (results.size() > kPreviewResponseBytesMax || api.clock.monotonic() > deadline)
      return fail(sluice::Errc::kLimit, "the preview exceeds 16 MiB or 30 seconds; send fewer or smaller records");
  }
  notices.note(chain->take_field_reports(), {});
  json::array warnings;
  for (const plugin::Condition& condition : notices.conditions())
    warnings.emplace_back(json::object{{"code", condition.code}, {"text", condition.text}, {"hint", condition.hint}});
  return Response{.body = fmt::format("{{\"results\":[{}],\"warnings\":{}}}\n", results, json::serialize(warnings))};
}

}  // namespace

void add_authoring_routes(Router& router, Api& api) {
  router.add({.method = "GET", .pattern = "/api/v1/plugins", .handler = [&api](const Request&) { return list_plugins(api); }});
  router.add({.method = "POST",
              .pattern = "/api/v1/preview",
              .handler = once_started(api, preview_transforms),
              .body_bytes_max = kPreviewBodyBytesMax,
              .waits = true});
}

}  // namespace sluice::http
