// SPDX-License-Identifier: Apache-2.0
#include "unchanged_values.hpp"

#include <fmt/format.h>

#include <charconv>
#include <map>
#include <set>

namespace sluice::clickhouse_sink {
namespace {

// A query holds its keys twice, escaped, and the server's default limit is 256 KiB.
constexpr std::size_t kKeyBytesPerQuery = 32'768;

struct KnownRow {
  std::uint64_t version = 0;
  std::string json{};  // empty if the row is deleted or missing
};

// Reads the latest version of some rows.
class RowLookup {
 public:
  RowLookup(Server& server, const Change& sample, const std::set<std::string>& columns) : server_(server), sample_(sample) {
    for (const std::string& column : columns) columns_.append(quote_identifier(column)) += ", ";
  }

  void read(std::span<const std::string> keys, std::map<std::string, KnownRow>& rows) {
    std::string lines;
    for (std::size_t i = 0; i < keys.size(); ++i) lines += fmt::format(R"({{{}"_sluice_key":{}}})", keys[i], i);
    if (keys.size() == 1 || lines.size() <= kKeyBytesPerQuery) {
      try {
        for (const JsonValue row : server_.select_by_values(query(lines))) keep(row, keys, rows);
        return;
      } catch (const RecordError&) {
        if (keys.size() == 1) return;  // the row counts as missing
      }
    }
    read(keys.first(keys.size() / 2), rows);
    read(keys.subspan(keys.size() / 2), rows);
  }

 private:
  // The server parses the keys as it does in an INSERT, and returns each one's number. FINAL would hide a deleted row's version.
  [[nodiscard]] std::string query(std::string_view lines) const {
    const std::string keys =
        fmt::format("format(JSONEachRow, {}, {})", quote_literal(sample_.key_structure + ", _sluice_key UInt32"), quote_literal(lines));
    return fmt::format(
        "SELECT _sluice_key, {0}{1}, {2} FROM (SELECT {3}, {0}{1}, {2} FROM {4} WHERE ({3}) IN (SELECT {3} FROM {5}) "
        "ORDER BY {1} DESC LIMIT 1 BY {3}) AS stored INNER JOIN {5} AS wanted USING ({3})",
        columns_, kVersionColumn, kDeletedColumn, sample_.key_columns, server_.qualify(sample_.target), keys);
  }

  static void keep(JsonValue row, std::span<const std::string> keys, std::map<std::string, KnownRow>& rows) {
    const auto number = static_cast<std::size_t>(row["_sluice_key"].as_int64().value_or(-1));
    if (number >= keys.size()) throw ConnectorError("http.invalid_response", "the server returned a row that was not requested");
    KnownRow& known = rows[keys[number]] = {};
    const std::string_view version = row[kVersionColumn].text();
    std::from_chars(version.data(), version.data() + version.size(), known.version);
    if (const std::string_view deleted = row[kDeletedColumn].text(); deleted == "0" || deleted == "false") row.append_json(known.json);
  }

  Server& server_;
  const Change& sample_;
  std::string columns_;
};

// Returns false if `old` is not an earlier version with these columns.
bool copy_unchanged(Change& change, const KnownRow& old, JsonDocument& document) {
  if (old.json.empty() || old.version > change.version) return false;
  const JsonValue row = document.parse(old.json);
  bool complete = true;
  for (const std::string& column : change.unchanged) {
    complete = complete && row[column].exists();
    if (!row[column].exists()) continue;
    append_json_string(column, change.values);
    row[column].append_json(change.values += ':');
    change.values += ',';
  }
  return complete;
}

}  // namespace

void fill_unchanged_values(Server& server, cdc::TopicTracker& tracker, std::span<Change* const> changes) {
  std::set<std::string> keys;
  std::set<std::string> columns;
  const Change* sample = nullptr;
  for (const Change* change : changes) {
    if (change->unchanged.empty()) continue;
    sample = change;
    keys.insert({change->key, change->old_key});
    columns.insert(change->unchanged.begin(), change->unchanged.end());
  }
  if (sample == nullptr) return;
  std::map<std::string, KnownRow> stored;
  RowLookup(server, *sample, columns).read(std::vector(keys.begin(), keys.end()), stored);
  std::map<std::string, KnownRow> latest = stored;
  JsonDocument document;
  for (Change* change : changes) {
    if (!keys.contains(change->key)) continue;
    if (!change->unchanged.empty() && stored[change->key].version >= change->version) {
      change->kind = Change::Kind::kNothing;
      latest[change->key] = stored[change->key];
      continue;
    }
    if (!change->unchanged.empty() && !copy_unchanged(*change, latest[change->old_key], document)) {
      if (change->row_may_be_missing) {
        change->kind = Change::Kind::kNothing;  // the running snapshot delivers the row
        continue;
      }
      tracker.mark_incomplete(change->table, fmt::format("an update left out the TOAST column {}, and {} lacks the old row",
                                                         change->unchanged.front(), change->target));
    }
    const bool deleted = change->kind == Change::Kind::kDelete;
    latest[change->key] = {change->version, deleted ? "" : fmt::format(R"({{{}"{}":0}})", change->values, kDeletedColumn)};
  }
}

}  // namespace sluice::clickhouse_sink
