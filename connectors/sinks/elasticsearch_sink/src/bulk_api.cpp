// SPDX-License-Identifier: Apache-2.0
#include "bulk_api.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include <sluice/json_writer.hpp>
#include <sluice/name_template.hpp>
#include <sluice/utf8.hpp>

namespace sluice::elasticsearch_sink {
namespace {

// The server also reports problems of the index or the cluster with status 400, and some of them have no error type of their own.
bool is_document_error(int status, std::string_view type, std::string_view reason) {
  constexpr auto kDocumentTypes = std::to_array<std::string_view>(
      {"mapper_parsing_exception", "document_parsing_exception", "strict_dynamic_mapping_exception", "fail_processor_exception"});
  constexpr auto kIndexTypes =
      std::to_array<std::string_view>({"index_closed_exception", "validation_exception", "routing_missing_exception"});
  constexpr auto kIndexReasons =
      std::to_array<std::string_view>({"only write ops with an op_type", "no write index", "pipeline with id", "Validation Failed"});
  if (std::ranges::find(kDocumentTypes, type) != kDocumentTypes.end()) return true;
  return status == 400 && std::ranges::find(kIndexTypes, type) == kIndexTypes.end() &&
         std::ranges::none_of(kIndexReasons, [reason](std::string_view start) { return reason.starts_with(start); });
}

// True if the item failed because of its index, and other indexes may work.
bool is_index_error(int status, std::string_view type, std::string_view reason) {
  if (type == "cluster_block_exception") return reason.starts_with("index [");
  if (reason.starts_with("pipeline with id")) return false;
  return status == 400 || status == 403 || status == 404 || type == "unavailable_shards_exception";
}

// Returns the rejection of a document, or nothing on success. If the item must be retried, throws TransientError when other records can
// succeed, and otherwise ConnectorError.
std::optional<Outcome> classify_item(JsonValue item, bool has_several_indexes, bool mirrors) {
  const JsonValue result = item.begin() == item.end() ? JsonValue() : *item.begin();
  const int status = static_cast<int>(std::clamp<std::int64_t>(result["status"].as_int64().value_or(0), 0, 599));
  const JsonValue error = result["error"];
  const std::string_view type = error["type"].text();
  if (status / 100 == 2 || (result.key() == "create" && status == 409)) return std::nullopt;
  if (result.key() == "delete" && status == 404 && (type.empty() || type == "index_not_found_exception")) return std::nullopt;
  std::string text = "bulk item failed with status " + std::to_string(status) + ": ";
  text.append(type).append(": ").append(error["reason"].text().substr(0, 500));
  if (const auto cause = error["caused_by"]["reason"].text(); !cause.empty()) text.append(": ").append(cause.substr(0, 300));
  const std::string_view reason = error["reason"].text();
  if (is_document_error(status, type, reason) || (mirrors && type == "document_missing_exception")) {
    return RecordError("elasticsearch.rejected", text, {.http_status = status}).outcome();
  }
  // A mirror would queue the table's events in the same overloaded cluster.
  if (mirrors && (status == 429 || status == 503)) throw ConnectorError("elasticsearch.unavailable", text, {.http_status = status});
  const bool processor_failed = status == 500 && error["header"]["processor_type"].exists();
  if (processor_failed || (has_several_indexes && is_index_error(status, type, reason))) {
    throw TransientError("elasticsearch.unavailable", text,
                         {.hint = "fix the index or pipeline, or set failure.transient to give up on its records", .http_status = status});
  }
  throw ConnectorError("elasticsearch.unavailable", text, {.http_status = status});
}

}  // namespace

void check_document_id(std::string_view id) {
  if (id.size() > 512 || !is_utf8(id)) throw RecordError("record.invalid_name", "the document ID is longer than 512 bytes or not UTF-8");
}

void append_action(std::string_view action, std::string_view index, std::string_view id, std::string& out, std::string_view routing) {
  JsonWriter json(out);
  json.begin_object().key(action).begin_object().key("_index").string(index).key("_id").string(id);
  if (!routing.empty()) json.key("routing").string(routing);
  json.end_object().end_object();
  out += '\n';
}

BulkApi::BulkApi(const Settings& settings, Cluster& cluster)
    : settings_(settings), cluster_(cluster), has_several_indexes_(!NameTemplate("/index", settings.index).is_constant()) {
  if (!settings.pipeline.empty()) append_query_parameter(bulk_target_, "pipeline", settings.pipeline);
}

JsonValue BulkApi::parse(const HttpResult& response) {
  if (response.status != 200) throw_http_error(response);
  try {
    return response_.parse(response.body);
  } catch (const RecordError&) {
    throw_http_error(response, "check that `url` is the REST endpoint of Elasticsearch or OpenSearch");
  }
}

int BulkApi::probe() {
  const HttpResult& response = cluster_.send("GET", "/");
  // Writing needs neither the monitor privilege, nor a proxy or access policy that admits this request.
  if (response.status == 403 && response.body.find("cluster:monitor/main") != std::string::npos) return 0;
  const bool is_refused = response.status == 403 || response.status == 404 || response.status == 405;
  if (is_refused && response.body.find("index_not_found_exception") == std::string::npos) return response.status;
  if (!parse(response)["version"].exists()) throw_http_error(response, "give the server's base URL, without an index");
  return 0;
}

void BulkApi::check_target(const std::string& index) {
  const auto refuse = [](const std::string& text, const char* hint) {
    throw ConnectorError("elasticsearch.unavailable", text, {.hint = hint});
  };
  if (!settings_.pipeline.empty() && settings_.pipeline != "_none" &&
      cluster_.send("GET", "/_ingest/pipeline/" + url_encode(settings_.pipeline)).status == 404) {
    refuse("the pipeline " + settings_.pipeline + " does not exist", "create it, or correct `pipeline`");
  }
  if (index.empty()) return;
  const HttpResult& response = cluster_.send("GET", '/' + url_encode(index) + "/_settings?flat_settings=true");
  if (response.status != 200 || response.body_cut) return;
  for (const JsonValue found : parse(response)) {
    if (found.key().starts_with(fmt::format(".ds-{}-", index)) && settings_.mode != Mode::kDataStream) {
      refuse(index + " is a data stream, which accepts only the op_type create", R"(set mode = "data_stream")");
    }
    // An alias or a data stream can have older indexes that are blocked on purpose.
    if (found.key() != index) continue;
    const auto is_set = [&](const char* name) { return found["settings"][name].text() == "true"; };
    if (is_set("index.verified_before_close")) refuse(fmt::format("the index {} is closed", index), "open it");
    for (const char* block : {"index.blocks.write", "index.blocks.read_only", "index.blocks.read_only_allow_delete"}) {
      if (is_set(block)) refuse(fmt::format("the index {} is blocked by {}", index, block), "remove the block");
    }
  }
}

void BulkApi::send(BulkBody& body) {
  body.send(settings_.max_request_size, [&](std::uint32_t first, std::uint32_t end) { send_rows(body, first, end); });
}

void BulkApi::send_rows(BulkBody& body, std::uint32_t first, std::uint32_t end) {
  const HttpResult& response = cluster_.post(bulk_target_, "application/x-ndjson", body.bytes(first, end));
  // The server parses the documents of update items before it executes any item.
  const bool unparsable = response.status == 400 && response.body.find("[UpdateRequest]") != std::string::npos;
  if (response.status == 413 || unparsable || (response.status == 200 && response.body_cut)) {
    throw RecordError("elasticsearch.rejected",
                      "the request failed with status " + std::to_string(response.status) + ": " + response.body.substr(0, 500),
                      {.http_status = response.status});
  }
  const JsonValue items = parse(response)["items"];
  std::int64_t unanswered = 0;
  for (std::uint32_t row = first; row < end; ++row) unanswered += body.bytes(row, row + 1).empty() ? 0 : 1;
  for (auto item = items.begin(); item != items.end(); ++item) --unanswered;
  if (unanswered != 0) throw_http_error(response, "the response lacks a result per document: check `url` and any proxy");
  // Items after a retried one are sent again even if they succeeded, so that the last write to an ID wins.
  auto item = items.begin();
  for (std::uint32_t row = first; row < end; body.settle_until(++row)) {
    if (body.bytes(row, row + 1).empty()) continue;
    if (const auto rejection = classify_item(*item, has_several_indexes_, settings_.mode == Mode::kCdc)) body.reject(row, *rejection);
    ++item;
  }
}

}  // namespace sluice::elasticsearch_sink
