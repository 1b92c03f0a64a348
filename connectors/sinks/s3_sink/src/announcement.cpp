// SPDX-License-Identifier: Apache-2.0
#include "announcement.hpp"

#include <fmt/format.h>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/mirror/store.hpp>

namespace sluice::s3 {
namespace {

void append_upload(const Upload& upload, JsonWriter& json) {
  json.key("key").string(upload.key).key("upload_id").string(upload.id);
}

Upload upload_of(JsonValue value) {
  return {std::string(value["key"].text()), std::string(value["upload_id"].text())};
}

void append_comparisons(const std::vector<Comparison>& all, JsonWriter& json) {
  json.begin_array();
  for (const Comparison& each : all)
    json.begin_object().key("stem").string(each.stem).key("key").string(each.key).key("position").number(each.position).end_object();
  json.end_array();
}

bool read_comparisons(JsonValue list, std::vector<Comparison>& all) {
  for (const JsonValue each : list) {
    const std::int64_t position = each["position"].as_int64().value_or(0);
    if (position <= 0 || each["key"].text().empty()) return false;
    all.push_back({std::string(each["stem"].text()), std::string(each["key"].text()), static_cast<std::uint64_t>(position)});
  }
  return true;
}

}  // namespace

void OffsetList::add(std::uint64_t offset) {
  if (offset < next_) return;
  std::uint64_t gap = offset - next_;
  for (; gap >= 0x80; gap >>= 7) bytes_ += static_cast<char>(gap | 0x80);
  bytes_ += static_cast<char>(gap);
  next_ = offset + 1;
}

std::vector<std::uint64_t> OffsetList::values() const {
  std::vector<std::uint64_t> offsets;
  std::uint64_t offset = 0;
  unsigned shift = 0;
  for (const char c : bytes_) {
    const auto byte = static_cast<unsigned char>(c);
    if (shift < 64) offset += std::uint64_t{byte & 0x7FU} << shift;
    shift = byte < 0x80 ? 0 : shift + 7;
    if (byte < 0x80) offsets.push_back(offset++);
  }
  return offsets;
}

OffsetList OffsetList::from_bytes(std::string bytes) {
  OffsetList list;
  list.bytes_ = std::move(bytes);
  const std::vector<std::uint64_t> offsets = list.values();
  list.next_ = offsets.empty() ? 0 : offsets.back() + 1;
  return list;
}

std::string Announcement::encode() const {
  const bool single = !is_named && objects.size() == 1 && !objects.front().upload.id.empty();
  const int list_version = is_named ? 3 : 2;
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("version").number(single ? 1 : list_version).key("from").number(from).key("next").number(next);
  if (!columns.empty()) json.key("columns").string(columns);
  if (!origin.empty()) json.key("origin").string(origin);
  if (single) {
    append_upload(objects.front().upload, json);
    json.end_object();
    return out + '\n';
  }
  if (is_named) {
    append_comparisons(compared_from, json.key("compared_from"));
    append_comparisons(compared_next, json.key("compared_next"));
  }
  json.key("objects").begin_array();
  for (const AnnouncedObject& object : objects) {
    append_upload(object.upload, json.begin_object());
    if (is_named) json.key("size").number(object.size).key("stem").string(object.stem);
    json.key("offsets").string(base64_encode(object.offsets.bytes())).end_object();
  }
  json.end_array().end_object();
  return out + '\n';
}

std::optional<Announcement> Announcement::decode(std::string_view json) {
  JsonDocument document;
  JsonValue state;
  try {
    state = document.parse(json);
  } catch (const RecordError&) {
    return std::nullopt;
  }
  const std::int64_t from = state["from"].as_int64().value_or(-1);
  const std::int64_t next = state["next"].as_int64().value_or(-1);
  if (from < 0 || next <= from) return std::nullopt;
  Announcement found{static_cast<std::uint64_t>(from), static_cast<std::uint64_t>(next)};
  found.columns = state["columns"].text();
  found.origin = state["origin"].text();
  found.is_named = state["version"].as_int64() == 3;
  if (!read_comparisons(state["compared_from"], found.compared_from) || !read_comparisons(state["compared_next"], found.compared_next))
    return std::nullopt;
  if (const Upload single = upload_of(state); state["version"].as_int64() == 1 && !single.key.empty() && !single.id.empty()) {
    found.objects.push_back({single});
  } else if (state["version"].as_int64() == 2 || found.is_named) {
    for (const JsonValue object : state["objects"]) {
      std::string offsets = base64_decode(object["offsets"].text()).value_or("");
      if (offsets.empty() || object["key"].text().empty()) return std::nullopt;
      found.objects.push_back({upload_of(object), OffsetList::from_bytes(std::move(offsets)), std::string(object["stem"].text()),
                               static_cast<std::uint64_t>(object["size"].as_int64().value_or(0))});
    }
  }
  if (found.objects.empty() && !found.is_named) return std::nullopt;
  return found;
}

std::string origin_of(const Assignment& part) {
  return fmt::format("{}/{}", mirror::job_of(part.cluster_id()), part.stream());
}

}  // namespace sluice::s3
