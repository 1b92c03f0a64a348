// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/file_ledger.hpp"

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/sql/file_rows.hpp"
#include "connectors/lib/sql/load_steps.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

constexpr std::size_t kLedgerInsertBytes = 64U << 10U;

// The files of the load, as its survey has listed them.
struct LoadedFiles {
  explicit LoadedFiles(const LedgerSettings& load) {
    if (!load.has_files) return;
    const std::string path = load.directory + "/loaded-files.json";
    std::ostringstream text;
    if (!(text << std::ifstream(path).rdbuf())) refuse_load("cannot read " + path, "Run the command again.");
    list = document.parse(text.str());
    entries = list["entries"];
    for (const JsonValue entry : entries) {
      names.insert(entry["file_name"].text());
      digests.insert(entry["digest"].text());
      for (const JsonValue old : entry["replaces"]) replaced.insert(old.as_int64().value_or(0));
    }
  }

  JsonDocument document;
  JsonValue list;
  JsonValue entries;
  std::set<std::string_view> names;
  std::set<std::string_view> digests;
  std::set<std::uint64_t> replaced;
};

[[noreturn]] void refuse_overtaken_load(const std::string& target) {
  refuse_load(fmt::format("another load has added some of these files to table {} meanwhile", target),
              "Run the command again, which loads only the others.");
}

void write_ledger_rows(const FileLedger::Rows& rows, const std::string& path) {
  std::string text;
  JsonWriter json(text, JsonWriter::Text::kUnchecked);
  json.begin_array();
  for (const std::vector<std::string>& row : rows) json.strings(row);
  json.end_array();
  if (!(std::ofstream(path) << text << std::flush)) refuse_load("cannot write " + path);
}

// The table and path of each file of the SOURCE. They matter only while one of today's tables has no files.
FileLedger::Rows files_of_source(const FileLedger& ledger, const LedgerSettings& load, const std::string& of_source) {
  std::string is_any_new = "SELECT CASE";
  for (const std::string& table : load.source_tables) {
    is_any_new += fmt::format(" WHEN NOT EXISTS (SELECT 1 FROM {} WHERE table_name = {} AND {}) THEN 1", ledger.name, ledger.literal(table),
                              of_source);
  }
  if (!load.source_tables.empty() && ledger.select(is_any_new + " ELSE 0 END").at(0).at(0) == "0") return {};
  return ledger.select(fmt::format("SELECT table_name, file_name FROM {} WHERE {}", ledger.name, of_source));
}

}  // namespace

FileLedger::Known FileLedger::export_entries(const LedgerSettings& load) const {
  if (!load.source.empty()) {
    const std::string of_source = "details LIKE " + literal('%' + load.source + '%');
    const Rows own = select(fmt::format("SELECT entry FROM {} WHERE table_name = {} AND {} LIMIT 1", name, literal(target), of_source));
    if (load.lists_others) write_ledger_rows(files_of_source(*this, load, of_source), load.directory + "/other-files.json");
    return {.files = own.size()};
  }
  const Rows rows = select(fmt::format(
      "SELECT entry, file_name, bytes, row_count, digest, loaded_at, details FROM {} WHERE table_name = {} ORDER BY entry DESC LIMIT {}",
      name, literal(target), load.entries_max));
  write_ledger_rows(rows, load.directory + "/known-files.json");
  return {.files = rows.size(), .last_entry = rows.empty() ? 0 : std::stoull(rows.front().front())};
}

std::vector<std::string> FileLedger::statements(const LedgerSettings& load, bool clears) const {
  const LoadedFiles files(load);
  const std::string table = literal(target);
  std::string query = fmt::format("SELECT entry, file_name, digest FROM {} WHERE table_name = {}", name, table);
  if (!clears && !load.forgets)
    query += fmt::format(" AND (entry > {} OR entry IN (0{}{}))", load.last_entry, files.replaced.empty() ? "" : ", ",
                         fmt::join(files.replaced, ", "));
  std::vector<std::string> changes;
  std::uint64_t last = load.last_entry;
  std::size_t replaced = 0;
  for (const std::vector<std::string>& row : select(query)) {
    const std::uint64_t entry = std::stoull(row.at(0));
    last = std::max(last, entry);
    replaced += files.replaced.count(entry);
    if (clears || entry <= load.last_entry) {
      // A statement for several rows could lock the gaps where MySQL inserts the entries of other tables.
      changes.push_back(fmt::format("DELETE FROM {} WHERE table_name = {} AND entry = {}", name, table, entry));
    } else if (load.is_required && (files.names.contains(row.at(1)) || files.digests.contains(row.at(2)))) {
      refuse_overtaken_load(target);
    }
  }
  if (load.is_required && load.skips_files && (clears || replaced < files.replaced.size()))
    refuse_load(fmt::format("another command has changed table {} or its list of files meanwhile", target), "Run the command again.");
  const std::size_t deletions = changes.size();
  for (const JsonValue entry : files.entries) {
    const bool begins = changes.size() == deletions || changes.back().size() > kLedgerInsertBytes;
    if (begins) changes.push_back(fmt::format("INSERT INTO {} VALUES ", name));
    std::string details;
    entry["details"].append_json(details);
    changes.back() +=
        fmt::format("{}({}, {}, {}, {}, {}, {}, {}, {})", begins ? "" : ", ", table, ++last, literal(entry["file_name"].text()),
                    entry["bytes"].as_int64().value_or(0), entry["row_count"].as_int64().value_or(0), literal(entry["digest"].text()),
                    literal(entry["loaded_at"].text()), literal(details));
  }
  // The ledger has shown that no other load has replaced these rows.
  for (std::string& statement : delete_file_rows(*this, load, files.list)) changes.push_back(std::move(statement));
  return changes;
}

}  // namespace sluice::sql
