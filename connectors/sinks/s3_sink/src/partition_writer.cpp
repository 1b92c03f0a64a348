// SPDX-License-Identifier: Apache-2.0
#include "partition_writer.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/json_document.hpp>
#include <sluice/record_json.hpp>

#include "compression.hpp"

namespace sluice::s3 {
namespace {

// Offsets repeat in another cluster, a restored log and a recreated topic. The hash keeps their objects apart.
std::string file_stem(const Assignment& part, std::string_view connector) {
  const std::string identity = fmt::format("{}/{}/{}/{}/{}", part.cluster_id(), connector, part.stream(), part.topic(), part.incarnation());
  return fmt::format("{:.128}-{}-{:.16}", key_segment(part.topic()), part.partition(), sha256_hex(identity));
}

[[noreturn]] void throw_corrupt_state(const std::string& key) {
  throw FatalError("s3.corrupt_state", "the state object " + key + " is corrupt or was written by a newer version",
                   {.hint = "delete it to resume at the committed offset, which can repeat records"});
}

}  // namespace

PartitionWriter::PartitionWriter(const SinkSettings& settings, Client& client, Context& context, const Assignment& part)
    : settings_(settings),
      client_(client),
      context_(context),
      stem_(file_stem(part, context.connector_key())),
      state_key_(fmt::format("{}{}/{}.json", settings.state_directory(), key_segment(context.connector_key()), stem_)),
      durable_next_(part.committed_next()) {
  recover();
}

void PartitionWriter::recover() {
  const auto text = client_.get(state_key_);
  if (!text) return;
  JsonDocument document;
  JsonValue state;
  try {
    state = document.parse(*text);
  } catch (const RecordError&) {
    throw_corrupt_state(state_key_);
  }
  const Upload attempt{std::string(state["key"].text()), std::string(state["upload_id"].text())};
  const std::int64_t from = state["from"].as_int64().value_or(-1);
  const std::int64_t next = state["next"].as_int64().value_or(-1);
  if (state["version"].as_int64() != 1 || from < 0 || next <= from || attempt.key.empty() || attempt.id.empty())
    throw_corrupt_state(state_key_);
  if (durable_next_ >= static_cast<std::uint64_t>(next)) return;
  durable_next_ = std::max(durable_next_, static_cast<std::uint64_t>(abort_or_confirm(attempt) ? next : from));
}

bool PartitionWriter::abort_or_confirm(const Upload& attempt) {
  client_.abort_upload(attempt);
  return client_.exists(attempt.key);
}

void PartitionWriter::announce(const Upload& attempt, std::uint64_t next) {
  std::string state = fmt::format(R"({{"version":1,"from":{},"next":{},"key":)", durable_next_, next);
  append_json_string(attempt.key, state);
  state += R"(,"upload_id":)";
  append_json_string(attempt.id, state);
  client_.put(state_key_, state + "}\n", {{"content-type", "application/json"}});
}

const std::string& PartitionWriter::directory_of(const Batch& batch, const Record& record) {
  const std::chrono::microseconds time(settings_.path_time == PathTime::kOrigin ? record.event_time_us() : record.timestamp_us());
  const auto minute = std::chrono::floor<std::chrono::minutes>(time);
  if (record.is_redriven() || directory_time_ != minute) {
    directory_ = expand_path(settings_.path_template, batch.origin_of(record), std::chrono::seconds(minute).count());
    directory_time_ = record.is_redriven() ? std::nullopt : std::optional(minute);
  }
  return directory_;
}

std::uint32_t PartitionWriter::append(const Batch& batch, std::uint32_t first) {
  const bool raw = settings_.format == LineFormat::kRaw;
  const std::uint64_t offset = batch[first].offset();
  std::uint32_t end = first;
  for (; end < batch.size() && batch[end].offset() == offset; ++end) {
    if (raw && batch[end].is_tombstone()) {
      throw RecordError("s3.tombstone", "a tombstone has no payload to write in the raw format", {.hint = "set format = \"ndjson\""});
    }
  }
  const std::string& directory = directory_of(batch, batch[first]);
  if (object_ && (object_->sealed || object_->directory != directory || object_->body.size() >= settings_.object_size.bytes)) upload();
  if (!object_) object_ = OpenObject{.directory = directory, .first = offset, .last = offset, .body = {}, .sealed = false, .attempt = {}};
  for (std::uint32_t i = first; i < end; ++i) {
    if (raw) {
      object_->body += batch[i].payload_or_empty();
    } else {
      append_record_json(batch, batch[i], settings_.nested_payload, object_->body);
    }
    object_->body += '\n';
  }
  object_->last = offset;
  return end;
}

void PartitionWriter::seal(OpenObject& object) const {
  if (settings_.compression == Compression::kGzip) object.body = compress_gzip(object.body, context_);
  if (settings_.compression == Compression::kZstd) object.body = compress_zstd(object.body, context_);
  object.sealed = true;
}

void PartitionWriter::upload() {
  if (!object_) return;
  OpenObject& object = *object_;
  if (!object.sealed) seal(object);
  if (!object.attempt || !abort_or_confirm(*object.attempt)) {
    // With both offsets in the key, a stale writer can never replace an object with a shorter one.
    const std::string key = fmt::format("{}{}-{:020}-{}{}", object.directory, stem_, object.first, object.last, settings_.extension());
    const Upload& attempt = object.attempt.emplace(client_.create_upload(key, {{"content-type", settings_.content_type()}}));
    announce(attempt, object.last + 1);
    client_.complete_upload(attempt, object.body, settings_.part_size.bytes);
  }
  durable_next_ = object.last + 1;
  object_.reset();
}

}  // namespace sluice::s3
