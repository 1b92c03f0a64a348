// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <chrono>
#include <future>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <sluice/line_decoder.hpp>

#include "core/base/bytes.hpp"
#include "core/base/checksum.hpp"
#include "core/entry/limits.hpp"
#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/api_parameters.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/api/http/server.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::http {

namespace json = boost::json;

namespace {

constexpr std::uint64_t kConsumeRecordsDefault = 100;
constexpr std::uint64_t kConsumeBytesDefault = 1ULL << 20;
constexpr std::size_t kProduceRecordsMax = 20'000;
// Who waits for records, or for the log to take some, looks at the stop token this often.
constexpr std::chrono::milliseconds kWaitSlice{250};

Result<const client::PartitionInfo*> find_partition(const client::TopicInfo& topic, std::uint64_t index) {
  if (index >= topic.partitions.size()) {
    return fail(Errc::kBadRequest, fmt::format("{} has {} partition(s), numbered from 0; partition {} does not exist",
                                               client::to_string(topic.name), topic.partitions.size(), index));
  }
  return &topic.partitions[index];
}

// Records of one request by partition, in the order of the request.
using Batches = std::map<std::uint32_t, std::vector<Record>>;

// Whose request it is, and which one, if its sender may send it again.
Result<std::optional<client::RequestId>> request_id(const Request& request) {
  const auto producer = request.query.find("producer");
  SLUICE_TRY(const auto number, query_number(request, "request", std::numeric_limits<std::int64_t>::max()));
  if (producer == request.query.end() && !number) return std::nullopt;
  const auto client = producer == request.query.end() ? std::nullopt : u128_from_hex(producer->second);
  if (!client || *client == ClientId{} || !number || !request.query.contains("partition")) {
    return fail(Errc::kBadRequest,
                "an idempotent request requires 'producer' (32 hex digits, not 0), 'request' (a number) and 'partition'");
  }
  return client::RequestId{*client, RequestNumber(*number)};
}

// For the ids of its records: sent again, they get the same ones, for they are a part of what the log compares.
std::uint64_t seed_of(const client::RequestId& id, std::uint64_t partition) {
  ByteVector bytes;
  ByteWriter writer(bytes);
  for (const std::uint64_t part : {id.client.low, id.client.high, id.number.value(), partition}) writer.put(part);
  return xxh3_64(bytes);
}

// Of one line; its place in a batch is another question.
Result<void> check_size(const RecordView& record) {
  const std::size_t bytes =
      (record.key ? record.key->size() : 0) + (record.payload ? record.payload->size() : 0) + record.headers.encoded().size();
  if (bytes <= entry::kRecordBytesMax) return {};
  return fail(client::Errc::kRecordTooLarge, fmt::format("the record has {} bytes; at most {} are allowed", bytes, entry::kRecordBytesMax));
}

// `ids` names the records that have no name.
Result<Batches> read_batches(Api& api, const client::TopicInfo& topic, const Request& request, Random& ids) try {
  SLUICE_TRY(const auto asked, query_number(request, "partition", client::kPartitionsMax));
  SLUICE_TRY(const auto time, query_number(request, "origin_timestamp_us", std::numeric_limits<std::int64_t>::max()));
  const TimestampUs origin = time ? TimestampUs(static_cast<std::int64_t>(*time)) : api.clock.wall();
  const std::uint32_t turn = api.next_partition.fetch_add(1, std::memory_order_relaxed);
  Batches out;
  std::size_t number = 0;
  std::size_t records = 0;
  LineDecoder decoder({.max_line_bytes = kBodyBytesMaxRecords});
  decoder.feed(request.body);
  decoder.finish();
  while (const auto decoded = decoder.next()) {
    const std::string_view line = decoded->text;
    ++number;
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) continue;
    const auto add = [&]() -> Result<void> {
      if (++records > kProduceRecordsMax)
        return fail(Errc::kBodyTooLarge, fmt::format("a request takes at most {} records", kProduceRecordsMax));
      SLUICE_TRY(auto produced, record_from_json(line));
      if (produced.record.id == U128{}) produced.record.id = ids.next_u128();
      if (produced.record.origin_timestamp == TimestampUs{}) produced.record.origin_timestamp = origin;
      SLUICE_CHECK(check_size(produced.record.view()));
      const std::uint64_t index = partition_of(produced, asked, client::KeyLayout::of(topic.options), turn);
      SLUICE_TRY(const auto* partition, find_partition(topic, index));
      out[partition->index.value()].push_back(std::move(produced.record));
      return {};
    };
    if (auto added = add(); !added) return fail(std::move(added).error().with("line", std::to_string(number)));
  }
  return out;
} catch (const TextError& error) {
  return fail(Errc::kBadRequest, fmt::format("cannot read the request body: {}", error.what()));
}

std::future<Result<client::AppendResult>> send(Api& api, client::PartitionRef partition, const std::vector<Record>& records,
                                               std::optional<client::RequestId> id, std::optional<entry::Codec> codec = {}) {
  const auto answer = std::make_shared<std::promise<Result<client::AppendResult>>>();
  auto done = [answer](Result<client::AppendResult> stored) { answer->set_value(std::move(stored)); };
  if (id) {
    // An entry of its own, since it has its own number.
    client::AppendBatch batch;
    batch.set_request(*id);
    if (codec) batch.set_codec(*codec);
    for (const Record& record : records) {
      if (auto added = batch.add(record.view()); !added) {
        done(fail(std::move(added).error()));
        return answer->get_future();
      }
    }
    api.store.writer.append_async(partition, std::move(batch), std::move(done));
  } else {
    std::vector<RecordView> views;
    views.reserve(records.size());
    for (const Record& record : records) views.push_back(record.view());
    api.store.writer.send(partition, views, std::move(done));
  }
  return answer->get_future();
}

// An append that waits for room on a full disk is answered when the log is closed at the latest, and that waits for the server to stop.
Result<client::AppendResult> await(std::future<Result<client::AppendResult>>& answer, std::chrono::steady_clock::time_point deadline,
                                   const std::stop_token& stop) {
  while (answer.wait_for(kWaitSlice) != std::future_status::ready) {
    const auto now = std::chrono::steady_clock::now();
    if (stop.stop_requested()) deadline = std::min(deadline, now + kStopGrace);
    if (now >= deadline) return fail(sluice::Errc::kTimeout, "the append timed out; the records may still be stored");
  }
  return answer.get();
}

Result<Response> produce_records(Api& api, const Request& request) {
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(topic_parameter(request)));
  SLUICE_TRY(const auto id, request_id(request));
  SLUICE_TRY(const auto asked, query_number(request, "partition", client::kPartitionsMax));
  SeededRandom same_ids(id ? seed_of(*id, asked.value_or(0)) : 0);
  SLUICE_TRY(const auto batches, read_batches(api, topic, request, id ? same_ids : api.random));
  if (id && batches.empty()) return fail(Errc::kBadRequest, "an idempotent request must contain at least one record");
  if (id && (batches.size() > 1 || batches.begin()->first != asked))
    return fail(Errc::kBadRequest, "all records of an idempotent request must go to the request's partition");
  // All at once: partitions do not wait for each other.
  std::map<std::uint32_t, std::future<Result<client::AppendResult>>> answers;
  for (const auto& [index, records] : batches) answers[index] = send(api, topic.partitions[index].ref, records, id);
  json::array rows;
  std::uint64_t appended = 0;
  std::optional<Error> failure;
  const auto deadline = std::chrono::steady_clock::now() + client::kOperationDeadline;
  for (auto& [index, answer] : answers) {
    auto result = await(answer, deadline, request.stop);
    // The log compares compressed bytes, and the topic's codec may have changed since the first attempt.
    for (const auto codec : {entry::Codec::kLz4, entry::Codec::kZstd, entry::Codec::kNone}) {
      if (result || !result.error().is(client::Errc::kRequestReuse)) break;
      answer = send(api, topic.partitions[index].ref, batches.at(index), id, codec);
      result = await(answer, deadline, request.stop);
    }
    if (!result) {
      // An unknown outcome takes precedence: any other error would suggest that sending again is safe.
      if (!failure || pipeline::outcome_is_unknown(result.error()))
        failure = std::move(result).error().with("partition", std::to_string(index));
      continue;
    }
    appended += result->next_offset - result->base_offset;
    json::object row;
    row["partition"] = index;
    row["base_offset"] = result->base_offset.value();
    row["next_offset"] = result->next_offset.value();
    rows.push_back(std::move(row));
  }
  if (failure) return fail(std::move(failure->with("appended", json::serialize(rows))));
  json::object out;
  out["appended"] = appended;
  out["partitions"] = std::move(rows);
  return json_response(out);
}

// "offset" (a number, earliest, latest) or "time" (RFC 3339); earliest if neither is given.
Result<Offset> start_offset(Api& api, const client::PartitionInfo& partition, const Request& request) {
  const auto offset = request.query.find("offset");
  const auto time = request.query.find("time");
  if (offset != request.query.end() && time != request.query.end())
    return fail(Errc::kBadRequest, "'offset' and 'time' cannot be used together");
  if (time != request.query.end()) {
    const auto at = parse_rfc3339(time->second);
    if (!at) return fail(Errc::kBadRequest, fmt::format("'time' must be an RFC 3339 time: {}", at.error().message()));
    return api.store.reader.offset_for_time(partition.ref, *at);
  }
  if (offset == request.query.end() || offset->second == "earliest") return partition.first_offset;
  if (offset->second == "latest") return partition.stable_offset();
  SLUICE_TRY(const auto number, query_number(request, "offset", std::numeric_limits<std::int64_t>::max()));
  return Offset(*number);
}

// Reads until there is a record, the wait is over or the server stops.
Result<client::ReadResult> read_within(Api& api, client::PartitionRef partition, client::ReadRequest wanted, std::chrono::milliseconds wait,
                                       const std::stop_token& stop) {
  constexpr std::chrono::seconds kSkipTimeMax{2};
  const auto deadline = std::chrono::steady_clock::now() + wait;
  std::uint64_t gap_offsets = 0;  // of all reads since the first
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    wanted.wait_max = std::clamp(left, std::chrono::milliseconds(0), kWaitSlice);
    SLUICE_TRY(auto result, api.store.reader.read(partition, wanted));
    gap_offsets = result.gap_offsets += gap_offsets;
    // Markers and aborted records can fill a read, and an empty response would look like the end.
    const bool skips_on = wanted.from < result.next && result.next < result.high_watermark && left > -kSkipTimeMax;
    if (!result.records.empty() || (wanted.wait_max.count() == 0 && !skips_on) || stop.stop_requested()) return result;
    wanted.from = result.next;
  }
}

Result<Response> consume_records(Api& api, const Request& request) {
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(topic_parameter(request)));
  SLUICE_TRY(const auto index, query_number(request, "partition", client::kPartitionsMax));
  if (!index && topic.partitions.size() > 1)
    return fail(Errc::kBadRequest, fmt::format("'partition' is missing: the topic has {}", topic.partitions.size()));
  SLUICE_TRY(const auto* partition, find_partition(topic, index.value_or(0)));
  if (partition->refused) return fail(*partition->refused);
  SLUICE_TRY(const auto limit, query_number(request, "limit", kConsumeRecordsMax));
  SLUICE_TRY(const auto bytes_max, query_number(request, "bytes_max", kConsumeBytesMax));
  SLUICE_TRY(const auto wait_ms, query_number(request, "wait_ms", kConsumeWaitMaxMs));
  SLUICE_TRY(const Offset from, start_offset(api, *partition, request));

  const client::ReadRequest wanted{
      .from = from,
      .records_max = static_cast<std::uint32_t>(std::max<std::uint64_t>(limit.value_or(kConsumeRecordsDefault), 1)),
      .bytes_max = bytes_max.value_or(kConsumeBytesDefault)};
  SLUICE_TRY(const auto result, read_within(api, partition->ref, wanted, std::chrono::milliseconds(wait_ms.value_or(0)), request.stop));
  Response response{.content_type = std::string(kNdjson)};
  for (const client::LogRecord& record : result.records) {
    response.body += record_to_json(partition->index, record);
    response.body += '\n';
  }
  response.headers = {{"Sluice-Next-Offset", std::to_string(result.next.value())},
                      {"Sluice-High-Watermark", std::to_string(result.high_watermark.value())},
                      {"Sluice-Gap-Offsets", std::to_string(result.gap_offsets)}};
  return response;
}

}  // namespace

void add_record_routes(Router& router, Api& api) {
  router.add({.method = "POST",
              .pattern = "/api/v1/topics/{stream}/{topic}/records",
              .handler = answer_with([&api](const Request& r) { return produce_records(api, r); }),
              .body_bytes_max = kBodyBytesMaxRecords,
              .takes_ndjson = true});
  router.add({.method = "GET",
              .pattern = "/api/v1/topics/{stream}/{topic}/records",
              .handler = answer_with([&api](const Request& r) { return consume_records(api, r); }),
              .waits = true});
}

}  // namespace sluice::http
