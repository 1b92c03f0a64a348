// SPDX-License-Identifier: Apache-2.0
#include "existing_objects.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/gzip.hpp>

#include <sluice/values/times.hpp>

namespace sluice::s3 {
namespace {

constexpr std::size_t kExistingBytesMax = std::size_t{2} << 30;

[[noreturn]] void throw_object_exists(const std::string& key, const std::string& problem) {
  throw FatalError(
      "s3.object_exists", fmt::format("the object {} already exists, and {}", key, problem),
      {.hint = "offsets start again in a new or restored topic: move the earlier objects away, or write under another prefix"});
}

struct JsonMatcher {
  bool is_parquet = false;  // the reader gives dates and times as text
  bool is_projected = false;

  [[nodiscard]] bool same_scalar(JsonValue stored, JsonValue wanted) const {
    if (stored.kind() == wanted.kind() && stored.text() == wanted.text()) return true;
    if (wanted.kind() != JsonKind::kNumber) return false;
    const std::string_view text = stored.text();
    if (stored.kind() == JsonKind::kNumber) {
      if (stored.as_int64() && wanted.as_int64()) return stored.as_int64() == wanted.as_int64();
      return values::parse_double(text) && values::parse_double(text) == values::parse_double(wanted.text());
    }
    const std::optional<std::int64_t> count = wanted.as_int64();
    return is_parquet && count &&
           (values::parse_date(text) == count || values::parse_time(text, 3) == count ||
            values::parse_timestamp(text, 3, text.ends_with('Z')) == count);
  }

  // Writers differ in the order of members, in escapes and in the spelling of numbers.
  [[nodiscard]] bool same(JsonValue stored, JsonValue wanted) const {
    if (wanted.kind() <= JsonKind::kNull) return stored.kind() <= JsonKind::kNull;
    if (wanted.kind() < JsonKind::kArray) return same_scalar(stored, wanted);
    if (wanted.kind() == JsonKind::kArray) {
      // Parquet has a map's [key, value] pair as a struct.
      if (stored.kind() != JsonKind::kArray && (!is_parquet || stored.kind() != JsonKind::kObject)) return false;
      auto other = stored.begin();
      for (const JsonValue item : wanted) {
        if (other == stored.end() || !same(*other, item)) return false;
        ++other;
      }
      return other == stored.end();
    }
    if (stored.kind() != JsonKind::kObject) return false;
    std::map<std::string_view, JsonValue> members;
    for (const JsonValue member : stored) members[member.key()] = member;
    bool has_common = false;
    bool has_dropped = false;
    for (const JsonValue member : wanted) {
      if (const auto found = members.extract(member.key())) {
        if (!same(found.mapped(), member)) return false;
        has_common = true;
      } else {
        has_dropped = has_dropped || !member.is_null();
      }
    }
    // Projection to the object's schema drops and adds members. Without one in common, nothing shows that the record is the same.
    if (has_dropped && !(is_projected && has_common)) return false;
    return is_projected || std::ranges::all_of(members, [](const auto& member) { return member.second.is_null(); });
  }
};

bool has_next_row(parquet::FileReader& rows) {
  while (!rows.has_row()) {
    if (!rows.load()) return false;
  }
  return true;
}

}  // namespace

void ExistingObjects::decode(Object& object) const {
  try {
    if (settings_.compression == Compression::kGzip) object.body = gzip_decompress(object.body, kExistingBytesMax);
    if (settings_.format == SinkFormat::kAvro) object.body = avro_file_as_lines(object.body, kExistingBytesMax);
    if (settings_.format != SinkFormat::kParquet) return;
    const auto read = [&object](std::uint64_t offset, char* out, std::size_t size) { object.body.copy(out, size, offset); };
    object.rows = std::make_unique<parquet::FileReader>(read, object.body.size(), object.position, std::vector<parquet::PartitionColumn>());
  } catch (const std::runtime_error& error) {
    throw_object_exists(object.key, fmt::format("cannot be read: {}", error.what()));
  }
}

void ExistingObjects::load(const std::string& stem, const std::string& key) {
  // The clock does not return to an earlier stem.
  if (settings_.path_time == PathTime::kWall) std::erase_if(objects_, [&](const auto& entry) { return entry.first != stem; });
  Object& object = objects_[stem];
  if (object.position == 0 && object.key != key) object = {.key = key};
  if (object.is_loaded) return;
  if (std::optional<std::string> body = store_.read(object.key)) {
    object.body = std::move(*body);
    decode(object);
    object.is_loaded = true;
    return;
  }
  const bool was_begun = object.position > 0;
  objects_.erase(stem);
  if (was_begun) load(stem, key);
}

bool ExistingObjects::is_same_json(std::string_view stored, std::string_view text) {
  try {
    const JsonMatcher matcher{settings_.format == SinkFormat::kParquet, settings_.schema_changes != SchemaChanges::kSplit};
    return matcher.same(stored_.parse(stored), wanted_.parse(text));
  } catch (const RecordError&) {
    return false;
  }
}

bool ExistingObjects::consume_line(Object& object, std::string_view text) {
  const std::string_view rest = std::string_view(object.body).substr(std::min<std::size_t>(object.position, object.body.size()));
  std::size_t size = text.size();
  if (!rest.starts_with(text) || !rest.substr(size).starts_with(settings_.separator)) {
    size = rest.find(settings_.separator);
    if (settings_.envelope == Envelope::kNone || size == std::string_view::npos || !is_same_json(rest.substr(0, size), text)) return false;
  }
  object.position += size + settings_.separator.size();
  return true;
}

bool ExistingObjects::consume_row(Object& object, std::string_view text) {
  if (!has_next_row(*object.rows) || !is_same_json(object.rows->json(), text)) return false;
  object.rows->advance();
  ++object.position;
  return true;
}

bool ExistingObjects::consume(const std::string& stem, std::string_view text, std::uint64_t offset) {
  const auto found = objects_.find(stem);
  if (found == objects_.end()) return false;
  Object& object = found->second;
  try {
    if (!(object.rows ? consume_row(object, text) : consume_line(object, text)))
      throw_object_exists(object.key, fmt::format("has another record in the place of offset {}", offset));
    if (object.rows ? !has_next_row(*object.rows) : object.position == object.body.size()) objects_.erase(found);
  } catch (const std::runtime_error& error) {
    throw_object_exists(object.key, fmt::format("cannot be read: {}", error.what()));
  }
  return true;
}

bool ExistingObjects::consume(const std::string& stem, AvroDatum datum, std::uint64_t offset) {
  const auto found = objects_.find(stem);
  if (found == objects_.end()) return false;
  std::string json;
  try {
    if (avro_schema_ != datum.schema) {
      avro_reader_ = std::make_unique<readers::DatumReader>(datum.schema);
      avro_schema_ = datum.schema;
    }
    json = avro_reader_->take_json(datum.bytes);
  } catch (const std::runtime_error& error) {
    throw_object_exists(found->second.key, fmt::format("cannot be compared with offset {}: {}", offset, error.what()));
  }
  return consume(stem, json, offset);
}

std::vector<Comparison> ExistingObjects::progress() const {
  std::vector<Comparison> all;
  for (const auto& [stem, object] : objects_) {
    if (object.position > 0) all.push_back({stem, object.key, object.position});
  }
  return all;
}

void ExistingObjects::restore(const std::vector<Comparison>& progress) {
  for (const Comparison& each : progress) objects_[each.stem] = {.key = each.key, .position = each.position};
}

}  // namespace sluice::s3
