// SPDX-License-Identifier: Apache-2.0
#include "announcement.hpp"

#include <fmt/format.h>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/mirror/store.hpp>

namespace sluice::s3 {
namespace {

void append_upload(const Upload& upload, std::string& out) {
  out += R"("key":)";
  append_json_string(upload.key, out);
  out += R"(,"upload_id":)";
  append_json_string(upload.id, out);
}

Upload upload_of(JsonValue value) {
  return {std::string(value["key"].text()), std::string(value["upload_id"].text())};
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
  const bool single = objects.size() == 1 && !objects.front().upload.id.empty();
  std::string out = fmt::format(R"({{"version":{},"from":{},"next":{},)", single ? 1 : 2, from, next);
  for (const auto& [name, text] : {std::pair{"columns", &columns}, std::pair{"origin", &origin}}) {
    if (text->empty()) continue;
    out += fmt::format(R"("{}":)", name);
    append_json_string(*text, out);
    out += ',';
  }
  if (single) {
    append_upload(objects.front().upload, out);
    return out + "}\n";
  }
  out += R"("objects":[)";
  for (const AnnouncedObject& object : objects) {
    out += out.back() == '[' ? "{" : ",{";
    append_upload(object.upload, out);
    out += fmt::format(R"(,"offsets":"{}"}})", base64_encode(object.offsets.bytes()));
  }
  return out + "]}\n";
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
  if (const Upload single = upload_of(state); state["version"].as_int64() == 1 && !single.key.empty() && !single.id.empty()) {
    found.objects.push_back({single});
  } else if (state["version"].as_int64() == 2) {
    for (const JsonValue object : state["objects"]) {
      std::string offsets = base64_decode(object["offsets"].text()).value_or("");
      if (offsets.empty() || object["key"].text().empty()) return std::nullopt;
      found.objects.push_back({upload_of(object), OffsetList::from_bytes(std::move(offsets))});
    }
  }
  if (found.objects.empty()) return std::nullopt;
  return found;
}

std::string origin_of(const Assignment& part) {
  return fmt::format("{}/{}", mirror::job_of(part.cluster_id()), part.stream());
}

}  // namespace sluice::s3
