// SPDX-License-Identifier: Apache-2.0
#include "influxdb_sink.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <utility>

#include <sluice/paging/bookmark.hpp>

#include "line_protocol.hpp"
#include "timestamp.hpp"

namespace sluice::influxdb_sink {
namespace {

constexpr const char* kProbeFailed = "http.probe_failed";
constexpr const char* kTypeConflictHint =
    R"(a field keeps the type of its first value; add a transform such as )"
    R"({ type = "cast", fields = { NAME = "number" }, fallback = { NAME = "" } }, which leaves out a value that is no number)";
// Flattening repeats names, so a small record could fill the memory.
constexpr std::size_t kFlatBytesMax = std::size_t{32} << 20;

std::string write_url_of(const Settings& settings) {
  std::string url = settings.endpoint(settings.bucket.empty() ? "/write" : "/api/v2/write");
  const auto add = [&](const char* name, const std::string& value) {
    if (!value.empty()) append_query_parameter(url, name, value);
  };
  add("db", settings.database);
  add("rp", settings.retention_policy);
  add("bucket", settings.bucket);
  add("org", settings.org);
  return url;  // both APIs default to nanoseconds
}

// A 400 can also mean a wrong parameter, and the response has no code that tells the difference.
bool is_point_error(const HttpResult& response) {
  constexpr std::array kPhrases{"partial write", "unable to parse", "field type conflict", "line protocol", "parsing failed"};
  const auto mentions = [&](const char* phrase) { return response.body.find(phrase) != std::string::npos; };
  return response.status == 413 || response.status == 422 || (response.status == 400 && std::ranges::any_of(kPhrases, mentions));
}

// The value at a dotted path. It is missing if the path is the name of a top-level member, which takes precedence.
JsonValue nested_member(JsonValue value, std::string_view path) {
  if (path.find('.') == std::string_view::npos || value[path].exists()) return {};
  for (auto dot = path.find('.'); dot != std::string_view::npos; dot = path.find('.')) {
    value = value[path.substr(0, dot)];
    path.remove_prefix(dot + 1);
  }
  return value[path];
}

bool is_container(JsonValue value) {
  return value.kind() == JsonKind::kArray || value.kind() == JsonKind::kObject;
}

std::string_view tag_value(const std::string& tag, JsonValue value) {
  if (!is_container(value)) return value.text();
  throw RecordError("influxdb.rejected", "the tag " + tag + " is an array or an object");
}

// Many records share a time. The offset fills the digits below a millisecond, so that none overwrites another.
std::int64_t distinct_point_time(std::int64_t time_us, std::uint64_t offset) {
  constexpr std::int64_t kMillisecondNs = 1'000'000;
  const std::int64_t time_ms = std::chrono::floor<std::chrono::milliseconds>(std::chrono::microseconds(time_us)).count();
  if (std::abs(time_ms) >= INT64_MAX / kMillisecondNs)
    throw RecordError("influxdb.rejected", "the record's time is outside the years 1678 to 2261");
  return (time_ms * kMillisecondNs) + static_cast<std::int64_t>(offset % kMillisecondNs);
}

}  // namespace

InfluxdbSink::InfluxdbSink(Config config, Context& context)
    : settings_(std::move(config)),
      context_(context),
      service_(settings_, context.stop()),
      write_url_(write_url_of(settings_)),
      measurement_template_("/measurement", settings_.measurement),
      payload_(settings_.text_field, "payload_field"),
      integer_fields_(settings_.integer_fields.begin(), settings_.integer_fields.end()) {
  service_.authorize("Token", settings_.token);
  for (const std::string& tag : settings_.tags) tags_.try_emplace(tag);
}

void InfluxdbSink::open() {
  // Unlike /ping, an empty write checks the credentials and the database. Some servers then refuse it for being empty.
  const HttpResult& response = service_.send({.method = "POST", .url = write_url_});
  if (response.status == 204) return;
  if (response.status != 400 && response.status != 422)
    throw_http_error(response, response.status == 404 ? "check url, and that the database or bucket exists" : "");
  if (response.body.find("requires points") != std::string::npos || response.body.find("empty") != std::string::npos) return;
  probe_refusal_ = response.body;
  context_.set_condition(
      {.code = kProbeFailed,
       .severity = Severity::kInfo,
       .text = "an empty write failed with status " + std::to_string(response.status) + ": " + response.body.substr(0, 300),
       .hint = "check the scheme of `url`, and the database, bucket and organization"});
}

void InfluxdbSink::write(const Batch& batch, WriteResult& result) {
  partition_ = url_encode(batch.stream()) + '/' + url_encode(batch.topic()) + '/' + std::to_string(batch.partition());
  texts_.clear();
  body_.write(result, [&] {
    for (const Record record : batch) body_.add([&](std::string& out) { encode(batch, record, out); });
    body_.send(settings_.max_request_size, [this](std::uint32_t first, std::uint32_t end) { post(body_.bytes(first, end)); });
  });
}

void InfluxdbSink::post(std::string_view lines) {
  const HttpResult& response = post_bulk(service_, write_url_, "text/plain; charset=utf-8", lines, settings_.gzip);
  if (response.status != 204 && (!is_point_error(response) || response.body == probe_refusal_)) throw_http_error(response);
  if (std::exchange(probe_refusal_, std::nullopt)) context_.clear_condition(kProbeFailed);
  if (response.status == 204) return;
  throw RecordError(
      "influxdb.rejected", "the write failed with status " + std::to_string(response.status) + ": " + response.body.substr(0, 800),
      {.hint = response.body.find("type conflict") != std::string::npos ? kTypeConflictHint : "", .http_status = response.status});
}

void InfluxdbSink::add_value(std::string_view name, JsonValue value, NumberKind numbers) {
  if (const auto tag = tags_.find(name); tag != tags_.end()) {
    tag->second = tag_value(tag->first, value);
    return;
  }
  fields_ += fields_.empty() ? ' ' : ',';
  append_field(name, value, integer_fields_.contains(name) ? NumberKind::kInteger : numbers, fields_);
}

void InfluxdbSink::visit_scalars(JsonValue object, JsonValue value, const std::function<void(JsonValue)>& visit) {
  if (!is_container(value)) {
    const bool is_listed = path_ == time_field_ || tags_.contains(path_) || integer_fields_.contains(path_);
    if (!value.is_null() && !(is_listed && nested_member(object, path_).exists())) visit(value);
    return;
  }
  const std::size_t name_size = flat_name_.size();
  const std::size_t path_size = path_.size();
  std::size_t index = 0;
  for (const JsonValue inner : value) {
    const std::string key = value.kind() == JsonKind::kArray ? std::to_string(index++) : std::string(inner.key());
    flat_name_.append("_").append(key);
    path_.append(".").append(key);
    visit_scalars(object, inner, visit);
    flat_name_.resize(name_size);
    path_.resize(path_size);
  }
}

void InfluxdbSink::add_nested(JsonValue object, JsonValue member, std::string_view name) {
  flat_name_ = path_ = member.key();
  if (settings_.nested == Nested::kFlatten) {
    return visit_scalars(object, member, [this](JsonValue value) {
      if (fields_.size() > kFlatBytesMax) throw RecordError("influxdb.rejected", "the flattened record has more than 32 MiB");
      add_value(new_names_.emplace_back(flat_name_), value, NumberKind::kFloat);
    });
  }
  add_value(name, member, NumberKind::kFloat);
  if (settings_.nested == Nested::kJson || has_hidden_number_) return;
  visit_scalars(object, member, [this](JsonValue value) {
    if (value.kind() != JsonKind::kNumber || std::exchange(has_hidden_number_, true)) return;
    context_.raise_condition(
        {.code = "influxdb.nested",
         .text = "the number " + path_.substr(0, 100) + " is stored inside JSON text, which no query can aggregate",
         .hint = R"(set `nested = "flatten"`, which is the default of edition 4, or `nested = "json"` to keep the text)"});
  });
}

void InfluxdbSink::check_new_names(JsonValue object) {
  const auto refuse = [](std::string_view name) {
    throw RecordError("influxdb.rejected", "two values would get the name " + std::string(name.substr(0, 100)),
                      {.hint = "rename one of them with a transform"});
  };
  std::ranges::sort(new_names_);
  if (const auto twice = std::ranges::adjacent_find(new_names_); twice != new_names_.end()) refuse(*twice);
  for (const JsonValue member : object) {
    const bool is_stored =
        !member.is_null() && member.key() != time_field_ && !(is_container(member) && settings_.nested == Nested::kFlatten);
    if (is_stored && std::binary_search(new_names_.begin(), new_names_.end(), member.key())) refuse(member.key());
  }
}

void InfluxdbSink::split_members(JsonValue object) {
  for (auto& tag : tags_) tag.second = {};
  fields_.clear();
  new_names_.clear();
  for (const JsonValue member : object) {
    if (member.is_null() || (!time_field_.empty() && member.key() == time_field_) || source_point_.take(member)) continue;
    const std::string_view name = is_reserved_key(member.key()) ? new_names_.emplace_back(member.key()) += '_' : member.key();
    if (is_container(member) && !tags_.contains(name) && !integer_fields_.contains(name)) {
      add_nested(object, member, name);
    } else {
      add_value(name, member, source_point_.number_kind(member));
    }
  }
  if (!new_names_.empty()) check_new_names(object);
  for (auto& [path, value] : tags_) {
    if (const JsonValue nested = nested_member(object, path); nested.exists()) value = tag_value(path, nested);
  }
  for (const std::string& path : integer_fields_) {
    const JsonValue nested = nested_member(object, path);
    if (!nested.exists() || nested.is_null() || tags_.contains(path)) continue;
    append_field(path, nested, NumberKind::kInteger, fields_ += fields_.empty() ? ' ' : ',');
  }
  if (fields_.empty()) throw RecordError("influxdb.rejected", "the record has no value besides its tags and time");
}

std::int64_t InfluxdbSink::time_of(const Record& record, JsonValue object) const {
  if (time_field_.empty())
    return distinct_point_time(settings_.point_time == PointTime::kOrigin ? record.event_time_us() : record.timestamp_us(),
                               record.offset());
  const JsonValue nested = nested_member(object, time_field_);
  const std::string_view text = (nested.exists() ? nested : object[time_field_]).text();
  const int exponent = settings_.precision == Precision::kAuto ? likely_unit_exponent(text) : static_cast<int>(settings_.precision);
  if (const auto time = parse_timestamp(text, exponent)) return source_point_.add_nanos(*time);
  throw RecordError("influxdb.rejected",
                    "the field " + std::string(time_field_) + " has no valid time: \"" + std::string(text.substr(0, 100)) + '"',
                    {.hint = "use RFC 3339 with a time zone, or Unix time in the unit of `precision`, in the years 1678 to 2261"});
}

void InfluxdbSink::check_merge(const Record& record, JsonValue object, std::string_view series, std::int64_t time) {
  const std::uint64_t point = extend_digest(extend_digest(static_cast<std::uint64_t>(time), ""), series);
  const std::uint64_t row = record.has_key() ? extend_digest(0, record.key_or_empty()) : 0;
  for (const JsonValue member : object) {
    if (member.kind() != JsonKind::kString || member.key() == time_field_) continue;
    const Text text{.value = extend_digest(0, member.text()), .row = row};
    const Text earlier = texts_.try_emplace(extend_digest(point, member.key()), text).first->second;
    if (earlier.value == text.value || (record.has_key() && earlier.row == row)) continue;
    has_merged_ = true;
    context_.raise_condition(
        {.code = "influxdb.merged",
         .text = "records that differ in " + std::string(member.key()) + " have the same tags and time, so InfluxDB keeps only the last",
         .hint = "add that field to `tags`; from influxdb_source, set `rows = true` in the source instead"});
    return;
  }
}

void InfluxdbSink::encode(const Batch& batch, const Record& record, std::string& out) {
  const JsonValue object = payload_.read(record);
  time_field_ = settings_.time_field.empty() ? influxdb::kTimeColumn : std::string_view(settings_.time_field);
  if (!source_point_.begin(record, object[time_field_].exists())) time_field_ = settings_.time_field;
  split_members(object);
  measurement_template_.render(batch, record, measurement_);
  const std::size_t start = out.size();
  append_name(NameKind::kMeasurement, measurement_, out);
  source_point_.append_tags(out);
  for (const auto& [key, value] : tags_) {
    if (!value.empty()) append_tag(key, value, out);
  }
  if (time_field_.empty()) {
    out.append(",").append(kPartitionTag).append("=").append(partition_);
    // The records that a transform splits from one share its offset.
    if ((record.abi().flags & SLUICE_RECORD_IS_PART) != 0) out.append("/").append(std::to_string(record.abi().part_index));
  }
  const std::int64_t time = time_of(record, object);
  if (!time_field_.empty() && !has_merged_) check_merge(record, object, std::string_view(out).substr(start), time);
  out.append(fields_).append(" ").append(std::to_string(time)) += '\n';
}

}  // namespace sluice::influxdb_sink
