// SPDX-License-Identifier: Apache-2.0
#include <array>
#include <charconv>
#include <set>

#include <sluice/change/table.hpp>
#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

#include "debezium_records.hpp"
#include "hidden_key.hpp"
#include "unavailable_value.hpp"

namespace sluice {
namespace {

// Removes the wrapper that Kafka Connect's JsonConverter adds.
JsonValue without_connect_schema(JsonValue value) {
  return value["schema"].exists() && value["payload"].kind() == JsonKind::kObject ? value["payload"] : value;
}

// The members of `source` that every event needs, found in one pass.
struct SourceMembers {
  explicit SourceMembers(JsonValue source) {
    for (const JsonValue member : source) {
      const std::string_view key = member.key();
      if (key == "schema") schema = member;
      if (key == "table") table = member;
      if (key == "commit_lsn") commit_lsn = member;
      if (key == "index") index = member;
    }
  }

  JsonValue schema;
  JsonValue table;
  JsonValue commit_lsn;
  JsonValue index;
};

static_assert(cdc::kUnavailableValue == detail::kUnavailableText);

bool is_unavailable_column(JsonValue value) {
  if (value.kind() == JsonKind::kArray) return detail::is_unavailable_array(value);
  if (value.kind() != JsonKind::kObject) return detail::is_unavailable_text(value.text());
  std::size_t members = 0;
  for (const JsonValue member : value) {
    if (++members > 1 || !detail::is_unavailable_member(member.key(), member.text())) return false;
  }
  return members == 1;
}

// A record of Debezium that changes no row. `m` is a message of pg_logical_emit_message.
bool changes_no_row(JsonValue payload) {
  if (payload["op"].exists()) return payload["op"].text() == "m" && payload["message"].exists();
  std::size_t members = 0;
  for (auto member = payload.begin(); member != payload.end(); ++member) ++members;
  return detail::is_debezium_metadata(members, [&](std::string_view name) { return payload[name].exists(); });
}

// GENERATION COMMIT INDEX
std::optional<ChangePosition> parse_position_header(std::string_view text) {
  ChangePosition position;
  for (std::int64_t* const number : {&position.index, &position.commit}) {
    const std::size_t space = text.rfind(' ');
    if (space == std::string_view::npos) return std::nullopt;
    const auto [end, error] = std::from_chars(text.data() + space + 1, text.data() + text.size(), *number);
    if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
    text = text.substr(0, space);
  }
  position.generation = text;
  return position;
}

// Sluice's sources keep both halves of a key change in one partition. Kafka may not; kafka_source adds "@TOPIC/PARTITION" to the
// generation. In Debezium's envelope, the other key is usable once the format connect_json has converted it.
bool has_whole_key_changes(const Record& record, const ChangeEvent& event) {
  if (!event.source_columns.empty()) return true;
  if (event.envelope["source"]["connector"].text() != "postgresql") return false;  // only TOAST values need the old row
  return event.position && event.position->generation.find('@') == std::string_view::npos &&
         !header_or_empty(record, cdc::kConnectColumnsHeader).empty();
}

std::optional<ChangePosition> read_position(const Record& record, const SourceMembers& source) {
  if (const std::string_view header = header_or_empty(record, cdc::kPositionHeader); !header.empty()) return parse_position_header(header);
  const std::string_view generation = header_or_empty(record, cdc::kGenerationHeader);
  const auto commit = source.commit_lsn.as_int64();
  const auto index = source.index.as_int64();
  if (generation.empty() || !commit || !index) return std::nullopt;
  return ChangePosition{.generation = generation, .commit = *commit, .index = *index};
}

// The released ColumnType. It does not look through a PostgreSQL domain.
ColumnType column_type(std::string_view native, std::string_view base) {
  using enum ColumnType;
  // In the order of TypeKind.
  constexpr auto kTypes = std::to_array({kOther,  kOther, kBool,  kInteger, kInteger, kInteger,   kFloat,       kFloat, kDecimal, kText,
                                         kBinary, kJson,  kOther, kDate,    kOther,   kTimestamp, kTimestampTz, kOther, kOther,   kOther});
  static_assert(kTypes.size() == static_cast<std::size_t>(TypeKind::kStruct) + 1);
  if (native == "mysql:bigint unsigned") return kInteger;
  return kTypes[static_cast<std::size_t>(type_of_column(native.starts_with("mysql:") ? base : native, {}, {}, {}).kind)];
}

}  // namespace

std::vector<ColumnDescription> describe_columns(std::string_view source_columns) {
  std::vector<ColumnDescription> columns;
  JsonDocument document;
  for (const JsonValue entry : source_columns.empty() ? JsonValue() : document.parse(source_columns)) {
    std::vector<JsonValue> items;  // type, modifier, is key, base type, base modifier, is not null, position in the key
    for (const JsonValue item : entry) items.push_back(item);
    items.resize(7);
    if (items[5].exists() && items[3].text() == items[0].text()) items[3] = items[4] = {};  // they only fill their places
    columns.push_back({.name = std::string(entry.key()),
                       .type = column_type(items[0].text(), items[3].text()),
                       .key = items[2].as_int64() == 1,
                       .native_type = std::string(items[0].text()),
                       .native_modifier = std::string(items[1].text()),
                       .base_type = std::string(items[3].text()),
                       .base_modifier = std::string(items[4].text()),
                       .not_null = items[5].as_int64() == 1,
                       .key_position = static_cast<int>(items[6].as_int64().value_or(0))});
  }
  return columns;
}

std::string_view header_or_empty(const Record& record, std::string_view name) {
  for (const Header& header : record.headers()) {
    // The names share a prefix, so the last character saves most calls of memcmp.
    const std::string_view found = header.name();
    if (found.size() == name.size() && (name.empty() || found.back() == name.back()) && found == name) return header.value();
  }
  return {};
}

bool AppliedChanges::advance(std::string_view generation, std::int64_t commit_lsn, std::int64_t index) {
  auto last = last_.find(generation);
  if (last == last_.end()) {
    last = last_.try_emplace(std::string(generation)).first;
  } else if (std::pair(commit_lsn, index) <= last->second) {
    return false;
  }
  last->second = {commit_lsn, index};
  return true;
}

bool AppliedChanges::rewind(std::string_view generation, std::int64_t commit_lsn) {
  const auto last = last_.find(generation);
  if (last == last_.end() || last->second.first < commit_lsn) return false;
  last_.erase(last);
  return true;
}

std::string AppliedChanges::to_json() const {
  std::string json = "{";
  for (const auto& [generation, position] : last_) {
    if (json.size() > 1) json += ',';
    append_json_string(generation, json);
    json.append(R"(:{"commit_lsn":)").append(std::to_string(position.first));
    json.append(R"(,"index":)").append(std::to_string(position.second)).push_back('}');
  }
  return json + '}';
}

AppliedChanges AppliedChanges::from_json(std::string_view json) {
  AppliedChanges applied;
  JsonDocument document;
  for (const JsonValue entry : document.parse(json)) {
    applied.last_[std::string(entry.key())] = {entry["commit_lsn"].as_int64().value_or(0), entry["index"].as_int64().value_or(0)};
  }
  return applied;
}

const ChangeEvent* ChangeEventReader::read(const Record& record, AppliedChanges* applied) {
  if (record.is_tombstone()) return nullptr;
  event_.envelope = without_connect_schema(payload_.parse(record.payload_or_empty()));
  const SourceMembers source(event_.envelope["source"]);
  const std::string_view op = event_.envelope["op"].text();
  if (op.size() != 1 || op.find_first_of("crudt") != 0) {
    if (changes_no_row(event_.envelope)) return nullptr;
    throw RecordError(error_code_, "the payload is not a change event: `op` must be c, r, u, d or t");
  }
  const auto& position = event_.position = read_position(record, source);
  // Redriven dead letters are in no particular order.
  const bool ordered = applied != nullptr && position && !record.is_redriven();
  if (ordered && !applied->advance(position->generation, position->commit, position->index)) return nullptr;
  event_.source_columns = header_or_empty(record, cdc::kColumnsHeader);
  const bool merge = key_changes_ == KeyChanges::kUpdate && has_whole_key_changes(record, event_);
  if (merge && op == "d" && !header_or_empty(record, cdc::kNewKeyHeader).empty()) return nullptr;
  // A sink that has itself paired the halves of a key change sets sluice.moved_from.
  const std::string_view old_key = header_or_empty(record, merge ? cdc::kOldKeyHeader : cdc::kMovedFromHeader);
  event_.schema = source.schema.text();
  event_.table = source.table.text();
  event_.values.clear();
  event_.match.clear();
  event_.changes_key = !old_key.empty();
  event_.expect_new = op == "c" || op == "r";
  event_.is_snapshot_row = op == "r";
  event_.is_partial = false;
  event_.match_whole_row = !record.has_key();
  if (op == "t") {
    event_.operation = ChangeOperation::kTruncate;
  } else {
    read_row(record, op, old_key);
  }
  return &event_;
}

void ChangeEventReader::read_row(const Record& record, std::string_view op, std::string_view old_key) {
  if (!header_or_empty(record, detail::kHiddenKeyHeader).empty()) {
    throw RecordError(error_code_, "a transform has masked a column of the key, so the change does not identify its row",
                      {.hint = "Hide that column with the transform hash, which keeps keys distinct. Then request a snapshot."});
  }
  if (record.has_key()) {
    read_members(without_connect_schema(key_.parse(event_.changes_key ? old_key : record.key_or_empty())), "the key", event_.match);
    // An empty key would match every row.
    if (event_.match.empty()) throw RecordError(error_code_, "the key has no fields");
  } else if (!event_.expect_new) {
    read_members(event_.envelope["before"], "the record has no key, and `before`", event_.match);
  }
  if (op == "d") {
    event_.operation = ChangeOperation::kDelete;
    return;
  }
  read_members(event_.envelope["after"], "`after`", event_.values);
  std::set<std::string_view> unchanged;
  for (const JsonValue name : event_.envelope["unchanged"]) unchanged.insert(name.text());
  const std::size_t missing = std::erase_if(event_.values, [&](JsonValue value) {
    return unchanged.contains(value.key()) || (event_.source_columns.empty() && is_unavailable_column(value));
  });
  event_.is_partial = missing > 0;
  if (record.has_key()) {
    event_.operation = event_.changes_key || missing > 0 ? ChangeOperation::kUpdate : ChangeOperation::kUpsert;
  } else {
    event_.operation = event_.expect_new ? ChangeOperation::kInsert : ChangeOperation::kUpdate;
  }
}

void ChangeEventReader::read_members(JsonValue object, std::string_view what, std::vector<JsonValue>& members) const {
  if (object.kind() != JsonKind::kObject) throw RecordError(error_code_, std::string(what) + " is not a JSON object");
  for (const JsonValue member : object) members.push_back(member);
}

}  // namespace sluice
