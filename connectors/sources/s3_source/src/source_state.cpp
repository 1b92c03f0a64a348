// SPDX-License-Identifier: Apache-2.0
#include "source_state.hpp"

#include <charconv>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/aws/signature.hpp"

namespace sluice::s3 {
namespace {

void require_valid(bool valid) {
  if (!valid)
    throw FatalError("s3.corrupt_state", "the stored state of s3_source is corrupt",
                     {.hint = "reset the connector's state to read all objects again"});
}

std::uint64_t state_number(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  require_valid(error == std::errc() && end == text.data() + text.size());
  return number;
}

// The members that earlier releases did not write are 0 if they are missing.
std::int64_t optional_number(JsonValue value) {
  const std::int64_t number = value.exists() ? value.as_int64().value_or(-1) : 0;
  require_valid(number >= 0 && number < INT64_MAX / 2);
  return number;
}

std::set<ObjectId> take_ids(std::string_view& bytes, std::uint64_t count) {
  require_valid(count <= bytes.size() / sizeof(ObjectId));
  std::set<ObjectId> ids;
  for (std::uint64_t i = 0; i < count; ++i) ids.insert(take_integer(bytes, sizeof(ObjectId)));
  require_valid(ids.size() == count);
  return ids;
}

OldGaps decode_gaps(JsonValue gaps) {
  return {optional_number(gaps["count"]), optional_number(gaps["found"]), std::string(gaps["text"].text())};
}

void encode_discovery(const SourceState& state, JsonWriter& json) {
  if (!state.partial.empty()) json.key("partial_key").string(state.partial_key);
  if (!state.skipped.empty()) json.key("skipped").strings(state.skipped);
  if (const KeyCounts& counts = state.counts; counts.known) {
    json.key("counts").begin_object().key("since").number(counts.since_us).key("newest").number(counts.newest_us);
    json.key("total").number(counts.total).key("recent").number(counts.recent);
    json.key("total_digest").number(counts.total_digest).key("recent_digest").number(counts.recent_digest).end_object();
  }
  if (const LedgerSummary& ledger = state.ledger; !ledger.cursor_key.empty()) {
    json.key("ledger").begin_object().key("time").number(ledger.cursor_us).key("key").string(ledger.cursor_key);
    json.key("split").number(ledger.split_us).key("older").number(ledger.older.count).key("recent").number(ledger.recent.count);
    json.key("pending").number(ledger.pending.size()).end_object();
  }
  if (state.skip_until_us != 0) json.key("skip_until").number(state.skip_until_us);
}

void decode_discovery(JsonValue header, std::string_view& bytes, SourceState& state) {
  state.partial_key = header["partial_key"].text();
  for (const JsonValue key : header["skipped"]) state.skipped.emplace(key.text());
  const JsonValue counts = header["counts"];
  state.counts = {counts["total_digest"].exists(),         optional_number(counts["since"]),  optional_number(counts["newest"]),
                  optional_number(counts["total"]),        optional_number(counts["recent"]), optional_number(counts["total_digest"]),
                  optional_number(counts["recent_digest"])};
  state.skip_until_us = optional_number(header["skip_until"]);
  state.old_gaps = decode_gaps(header["gaps"]);
  state.old_unverified = decode_gaps(header["unverified"]);
  const JsonValue stored = header["ledger"];
  if (!stored.exists()) return;
  LedgerSummary& ledger = state.ledger;
  ledger.cursor_us = optional_number(stored["time"]);
  ledger.cursor_key = stored["key"].text();
  ledger.split_us = optional_number(stored["split"]);
  ledger.older.count = optional_number(stored["older"]);
  ledger.recent.count = optional_number(stored["recent"]);
  ledger.pending = take_ids(bytes, state_number(stored["pending"].text()));
  require_valid(!ledger.cursor_key.empty() && ledger.older.ids.decode(bytes) && ledger.recent.ids.decode(bytes));
}

}  // namespace

void KeyCounts::add(std::string_view key, std::int64_t modified_us) {
  const std::int64_t hash = std::stoll(aws::sha256_hex(key).substr(0, 13), nullptr, 16);
  ++total;
  total_digest ^= hash;
  newest_us = std::max(newest_us, modified_us);
  if (modified_us < since_us) return;
  ++recent;
  recent_digest ^= hash;
}

std::string SourceState::encode() const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("done").number(done.size()).key("location").string(location).key("after").string(after);
  json.key("partial").begin_object();
  for (const auto& [id, at] : partial) json.key(std::to_string(id)).number(at.offset);
  json.end_object().key("detail").begin_object();
  for (const auto& [id, at] : partial) json.key(std::to_string(id)).number(at.detail);
  json.end_object();
  encode_discovery(*this, json);
  if (!csv_columns.empty()) {
    json.key("csv_columns").begin_array();
    for (const std::uint64_t column : csv_columns) json.string(std::to_string(column));
    json.end_array();
  }
  if (!csv_plan.empty()) json.key("csv_plan").raw(csv_plan);
  json.end_object();
  out += '\n';
  for (const ObjectId id : done) append_integer(id, sizeof id, out);
  if (ledger.cursor_key.empty()) return out;
  for (const ObjectId id : ledger.pending) append_integer(id, sizeof id, out);
  ledger.older.ids.encode(out);
  ledger.recent.ids.encode(out);
  return out;
}

SourceState SourceState::decode(std::string_view bytes) {
  const std::size_t newline = bytes.find('\n');
  require_valid(newline != std::string_view::npos);
  JsonDocument document;
  JsonValue header;
  try {
    header = document.parse(bytes.substr(0, newline));
  } catch (const RecordError&) {
    require_valid(false);
  }
  require_valid(header["location"].exists() && header["after"].exists() && header["partial"].kind() == JsonKind::kObject);
  SourceState state{.location = std::string(header["location"].text()), .after = std::string(header["after"].text())};
  for (const JsonValue entry : header["partial"]) state.partial[state_number(entry.key())].offset = state_number(entry.text());
  for (const JsonValue entry : header["detail"]) state.partial[state_number(entry.key())].detail = state_number(entry.text());
  for (const JsonValue column : header["csv_columns"]) state.csv_columns.push_back(state_number(column.text()));
  if (header["csv_plan"].exists()) header["csv_plan"].append_json(state.csv_plan);
  bytes.remove_prefix(newline + 1);
  state.done = take_ids(bytes, state_number(header["done"].text()));
  decode_discovery(header, bytes, state);
  require_valid(bytes.empty());
  return state;
}

}  // namespace sluice::s3
