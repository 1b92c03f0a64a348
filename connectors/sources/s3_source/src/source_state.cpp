// SPDX-License-Identifier: Apache-2.0
#include "source_state.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>

#include <sluice/json_document.hpp>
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

std::string json_text(std::string_view text) {
  std::string out;
  append_json_string(text, out);
  return out;
}

OldGaps decode_gaps(JsonValue gaps) {
  return {optional_number(gaps["count"]), optional_number(gaps["found"]), std::string(gaps["text"].text())};
}

void encode_discovery(const SourceState& state, std::string& out) {
  if (!state.partial.empty()) out += R"(,"partial_key":)" + json_text(state.partial_key);
  for (const std::string& key : state.skipped) out += (key == *state.skipped.begin() ? R"(,"skipped":[)" : ",") + json_text(key);
  if (!state.skipped.empty()) out += ']';
  if (const KeyCounts& counts = state.counts; counts.known) {
    out += fmt::format(R"(,"counts":{{"since":{},"newest":{},"total":{},"recent":{},"total_digest":{},"recent_digest":{}}})",
                       counts.since_us, counts.newest_us, counts.total, counts.recent, counts.total_digest, counts.recent_digest);
  }
  if (const LedgerSummary& ledger = state.ledger; !ledger.cursor_key.empty()) {
    out += fmt::format(R"(,"ledger":{{"time":{},"key":{},"split":{},"older":{},"recent":{},"pending":{}}})", ledger.cursor_us,
                       json_text(ledger.cursor_key), ledger.split_us, ledger.older.count, ledger.recent.count, ledger.pending.size());
  }
  if (state.skip_until_us != 0) out += fmt::format(R"(,"skip_until":{})", state.skip_until_us);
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
  std::string out = fmt::format(R"({{"done":{},"location":)", done.size());
  append_json_string(location, out);
  out += R"(,"after":)";
  append_json_string(after, out);
  out += R"(,"partial":{)";
  for (const auto& [id, at] : partial) out += fmt::format(R"({}"{}":{})", out.back() == '{' ? "" : ",", id, at.offset);
  out += R"(},"detail":{)";
  for (const auto& [id, at] : partial) out += fmt::format(R"({}"{}":{})", out.back() == '{' ? "" : ",", id, at.detail);
  out += '}';
  encode_discovery(*this, out);
  if (!csv_columns.empty()) out += fmt::format(R"(,"csv_columns":["{}"])", fmt::join(csv_columns, R"(",")"));
  if (!csv_plan.empty()) out += R"(,"csv_plan":)" + csv_plan;
  out += "}\n";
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
