// SPDX-License-Identifier: Apache-2.0
#include "row_key.hpp"

#include <algorithm>

#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/times.hpp>

#include "connectors/lib/mongodb/document_table.hpp"
#include "extended_json.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr std::string_view kStringIdType = "string";

// The decimals 7 and 7.00 have one key. So have regular expressions whose options differ only in their order.
bool has_several_spellings(const BsonValue& value, int depth = 0) {
  constexpr int kDepthMax = 32;
  const bson_type_t type = value.raw().value_type;
  bool found = type == BSON_TYPE_DECIMAL128 || type == BSON_TYPE_REGEX || depth > kDepthMax;
  value.for_each_member([&](const BsonValue& member) { found = found || has_several_spellings(member, depth + 1); });
  return found;
}

// Returns the key of the UUID or date that has this spelling, or else an empty string.
std::string key_of_uuid_or_date(std::string_view text) {
  std::string key;
  if (values::is_uuid(text) && std::ranges::none_of(text, [](char c) { return c >= 'A' && c <= 'F'; })) {
    JsonWriter(key).begin_object().key("$uuid").string(text).end_object();
  } else if (const auto ms = text.ends_with('Z') ? values::parse_timestamp(text, 3, /*zoned=*/true) : std::nullopt) {
    bson_value_t date{};
    date.value_type = BSON_TYPE_DATE_TIME;
    date.value.v_datetime = *ms;
    if (std::string spelled; append_plain_scalar(date, spelled) && spelled == text) key = mongodb::key_of_id(date);
  }
  return key;
}

std::string key_of_string(std::string_view text) {
  bson_value_t id{};
  id.value_type = BSON_TYPE_UTF8;
  id.value.v_utf8.str = const_cast<char*>(text.data());
  id.value.v_utf8.len = static_cast<std::uint32_t>(text.size());
  return mongodb::key_of_id(id);
}

}  // namespace

void RowKey::assign(std::string_view key, BsonValue id) {
  type.clear();
  if (id.raw().value_type == BSON_TYPE_OID) {
    text = key;
    return;
  }
  std::string parsed;
  if (!id.exists() || has_several_spellings(id)) {
    parsed = mongodb::id_of_key(key).value();
    id = BsonValue(parsed)["_id"];
  }
  const bool is_string = id.raw().value_type == BSON_TYPE_UTF8;
  text.clear();
  if (is_string) {
    // PostgreSQL cannot store the other strings.
    text = is_utf8(id.text()) && id.text().find('\0') == std::string_view::npos ? id.text() : key;
  } else if (!append_plain_scalar(id.raw(), text)) {
    append_extended_json(id, JsonFormat::kPlain, Commas::kBare, text);
  }
  const std::string tagged = key_of_uuid_or_date(text);
  if (key == (tagged.empty() ? text : tagged)) return;
  // Some databases ignore trailing spaces, so the type must differ too.
  type = is_string && !text.ends_with(' ') ? kStringIdType : key;
}

std::optional<std::string> RowKey::key() const {
  std::string key = type.empty() ? key_of_uuid_or_date(text) : type == kStringIdType ? key_of_string(text) : type;
  if (key.empty()) key = text;
  if (!mongodb::id_of_key(key)) return std::nullopt;
  RowKey spelled;
  spelled.assign(key);
  return spelled == *this ? std::optional(key) : std::nullopt;
}

}  // namespace sluice::mongodb_source
