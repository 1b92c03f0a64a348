// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/api_parameters.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/pipeline/dead_letters/dead_letter_edits.hpp"
#include "runtime/pipeline/dead_letters/retry_progress.hpp"
#include "runtime/pipeline/dead_letters/source_retry.hpp"

namespace sluice::http {

namespace json = boost::json;

namespace {

constexpr std::uint64_t kDeadLettersDefault = 100;
constexpr std::uint64_t kOffsetMax = std::numeric_limits<std::int64_t>::max();

json::object reason_json(const pipeline::DeadLetterReason& reason) {
  json::object out;
  out["class"] = reason.outcome_class;
  out["scope"] = reason.scope;
  out["code"] = reason.code;
  out["text"] = reason.text;
  out["hint"] = reason.hint;
  if (reason.http_status != 0) out["http_status"] = reason.http_status;
  out["attempts"] = reason.attempts;
  out["failed_at"] = format_rfc3339(reason.failed_at);
  out["plugin_version"] = reason.plugin_version;
  return out;
}

json::object coordinates_json(const pipeline::DeadLetterReason& reason) {
  json::object out;
  out["topic"] = client::to_string(reason.source.topic);
  if (!reason.from_sink) return out;
  out["partition"] = reason.source.partition.value();
  out["offset"] = reason.source.offset.value();
  out["incarnation"] = reason.source.incarnation.value();
  out["timestamp"] = format_rfc3339(reason.source_timestamp);
  return out;
}

Result<pipeline::RetryProgress> retry_progress(Api& api, const std::string& connector) {
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(pipeline::dead_letter_topic(connector)));
  return pipeline::read_retry_progress(api.store, connector, topic);
}

}  // namespace

json::object source_retry_json(const pipeline::SourceRetryReport& report) {
  json::array problems;
  for (const auto& problem : report.problems) problems.push_back(json::object{{"offset", problem.offset.value()}, {"text", problem.text}});
  return {{"taken", report.taken}, {"left", report.left}, {"problems", std::move(problems)}};
}

json::object dead_letter_json(const client::LogRecord& stored, const pipeline::RetryProgress& progress, bool whole) {
  json::object out;
  out["offset"] = stored.offset.value();
  out["timestamp"] = format_rfc3339(stored.timestamp);
  const auto letter = pipeline::decode_dead_letter(stored.record);
  if (!letter) {
    out["problem"] = letter.error().to_string();
    return out;
  }
  const bool replaced = progress.replaced.contains(stored.offset);
  out["replaces"] = letter->reason.replaces ? json::value(letter->reason.replaces->value()) : json::value();
  out["replaced"] = replaced;
  out["retried"] = !replaced && letter->cuts.empty() && progress.retried.contains(stored.offset);
  out["reason"] = reason_json(letter->reason);
  out["source"] = coordinates_json(letter->reason);
  json::array cuts;
  for (const auto& cut : letter->cuts) {
    json::object row;
    row["part"] = cut.part;
    row["original_bytes"] = cut.original_bytes;
    row["xxh3_128"] = to_hex(cut.hash);
    cuts.push_back(std::move(row));
  }
  out["cuts"] = std::move(cuts);
  put_bytes(out, "key", letter->record.key);
  if (!whole) return out;
  const client::LogRecord original{
      .offset = letter->reason.source.offset, .timestamp = letter->reason.source_timestamp, .record = letter->record};
  out["record"] = json::parse(record_to_json(letter->reason.source.partition, original));
  return out;
}

namespace {

// The one partition of the connector's dead letter topic; nothing if it has none yet.
Result<std::optional<client::PartitionInfo>> dead_letter_partition(Api& api, const std::string& connector) {
  auto topic = api.store.topics.describe_topic(pipeline::dead_letter_topic(connector));
  if (!topic) {
    if (topic.error().kind() != ErrorKind::kNotFound) return fail(std::move(topic).error());
    SLUICE_TRY(const auto status, api.supervisor.status(connector));
    return std::nullopt;
  }
  if (topic->partitions.empty()) return std::nullopt;
  return topic->partitions.front();
}

Result<Response> list_dead_letters(Api& api, const Request& request) {
  const std::string& connector = request.parameters.at("key");
  SLUICE_TRY(const auto limit, query_number(request, "limit", kDeadLettersMax));
  SLUICE_TRY(const auto offset, query_number(request, "offset", kOffsetMax));
  SLUICE_TRY(const auto partition, dead_letter_partition(api, connector));
  json::object out;
  out["connector"] = connector;
  out["topic"] = client::to_string(pipeline::dead_letter_topic(connector));
  json::array rows;
  if (partition) {
    const Offset from = std::max(offset ? Offset(*offset) : partition->first_offset, partition->first_offset);
    const client::ReadRequest wanted{
        .from = from, .records_max = static_cast<std::uint32_t>(std::max<std::uint64_t>(limit.value_or(kDeadLettersDefault), 1))};
    SLUICE_TRY(const auto result, api.store.reader.read(partition->ref, wanted));
    SLUICE_TRY(const auto progress, retry_progress(api, connector));
    SLUICE_TRY(out["waiting"], pipeline::count_waiting_dead_letters(api.store, *partition, progress));
    for (const client::LogRecord& record : result.records) rows.push_back(dead_letter_json(record, progress, false));
    out["next_offset"] = result.next.value();
    out["high_watermark"] = result.high_watermark.value();
  }
  out["dead_letters"] = std::move(rows);
  return json_response(out);
}

struct FoundLetter {
  client::PartitionInfo partition;
  client::ReadResult read;  // its first record is the dead letter
};

Result<FoundLetter> find_dead_letter(Api& api, const std::string& connector, Offset offset) {
  SLUICE_TRY(const auto partition, dead_letter_partition(api, connector));
  if (partition && offset >= partition->first_offset) {
    SLUICE_TRY(auto result, api.store.reader.read(partition->ref, {.from = offset, .records_max = 1}));
    if (!result.records.empty() && result.records.front().offset == offset) return FoundLetter{*partition, std::move(result)};
  }
  return fail(sluice::Errc::kNotFound, fmt::format("{} has no dead letter at offset {}", connector, offset));
}

Result<Response> dead_letter_response(Api& api, const std::string& connector, Offset offset, unsigned status) {
  SLUICE_TRY(const auto found, find_dead_letter(api, connector, offset));
  SLUICE_TRY(const auto progress, retry_progress(api, connector));
  return json_response(dead_letter_json(found.read.records.front(), progress, true), status);
}

Result<Response> show_dead_letter(Api& api, const Request& request) {
  SLUICE_TRY(const auto offset, number_parameter(request, "offset", kOffsetMax));
  return dead_letter_response(api, request.parameters.at("key"), Offset(*offset), 200);
}

Result<Response> edit_dead_letter(Api& api, const Request& request) {
  const std::string& connector = request.parameters.at("key");
  SLUICE_TRY(const auto offset, number_parameter(request, "offset", kOffsetMax));
  SLUICE_TRY(const auto body, body_object(request, {"payload", "payload_base64", "key", "key_base64", "headers"}));
  if (body.empty()) return fail(Errc::kBadRequest, "nothing to change; give a payload, a key or headers");
  SLUICE_TRY(const auto given, record_from_json(json::serialize(body)));
  SLUICE_TRY(const auto found, find_dead_letter(api, connector, Offset(*offset)));
  const auto letter = pipeline::decode_dead_letter(found.read.records.front().record);
  if (!letter) return fail(pipeline::Errc::kNotRedrivable, letter.error().message());
  // The copy would have the dedup key of a delivered record, and a deduplicating destination would drop it.
  SLUICE_TRY(const auto progress, retry_progress(api, connector));
  if (progress.retried.contains(Offset(*offset))) {
    return fail(pipeline::Errc::kNotRedrivable,
                fmt::format("the dead letter at offset {} was already retried; if it failed again, edit the newer dead letter", *offset));
  }
  const RecordView changes = given.record.view();
  RecordView edited = letter->record;
  if (body.contains("payload") || body.contains("payload_base64")) edited.payload = changes.payload;
  if (body.contains("key") || body.contains("key_base64")) edited.key = changes.key;
  if (body.contains("headers")) edited.headers = changes.headers;
  const std::lock_guard lock(api.dead_letter_edits);
  SLUICE_TRY(const Offset appended, pipeline::replace_dead_letter(api.store, found.partition, Offset(*offset), *letter, edited));
  return dead_letter_response(api, connector, appended, 201);
}

Result<Response> purge_dead_letters(Api& api, const Request& request) {
  const std::string& connector = request.parameters.at("key");
  SLUICE_TRY(const auto body, body_object(request, {}));
  SLUICE_TRY(const auto before, dead_letter_partition(api, connector));
  std::uint64_t purged = 0;
  if (before) {
    SLUICE_TRY(const auto after, api.store.topics.purge_topic(pipeline::dead_letter_topic(connector)));
    purged = before->records_between(before->first_offset, after.partitions.front().first_offset);
  }
  return json_response(json::object{{"connector", connector}, {"purged", purged}});
}

Result<Response> retry_dead_letters(Api& api, const Request& request) {
  SLUICE_CHECK(check_started(api));
  SLUICE_TRY(const auto body, body_object(request, {"offset", "force"}));
  SLUICE_TRY(const auto offset, number_field(body, "offset", 0, kOffsetMax));
  SLUICE_TRY(const auto force, bool_field(body, "force"));
  const std::string& key = request.parameters.at("key");
  const auto only = offset ? std::optional(Offset(*offset)) : std::nullopt;
  if (const auto status = api.supervisor.status(key); status && status->type == config::ConnectorType::kSource) {
    SLUICE_TRY(const auto report, api.supervisor.retry_source(key, {only, force.value_or(false), request.stop}));
    return json_response(source_retry_json(report));
  }
  SLUICE_TRY(const auto taken, api.supervisor.retry_dead_letters(key, only));
  json::object out;
  out["taken"] = taken;
  return json_response(out);
}

}  // namespace

void add_dead_letter_routes(Router& router, Api& api) {
  router.add({.method = "POST",
              .pattern = "/api/v1/connectors/{key}/dead-letters/{offset}/edit",
              .handler = once_started(api, edit_dead_letter),
              .body_bytes_max = kBodyBytesMaxRecords});
  router.add(
      {.method = "POST", .pattern = "/api/v1/connectors/{key}/dead-letters/purge", .handler = once_started(api, purge_dead_letters)});
  router.add({.method = "GET", .pattern = "/api/v1/connectors/{key}/dead-letters", .handler = answer_with([&api](const Request& r) {
                                                                                     return list_dead_letters(api, r);
                                                                                   })});
  router.add({.method = "GET",
              .pattern = "/api/v1/connectors/{key}/dead-letters/{offset}",
              .handler = answer_with([&api](const Request& r) { return show_dead_letter(api, r); })});
  router.add({.method = "POST", .pattern = "/api/v1/connectors/{key}/dead-letters/retry", .handler = answer_with([&api](const Request& r) {
                                                                                            return retry_dead_letters(api, r);
                                                                                          })});
}

}  // namespace sluice::http
