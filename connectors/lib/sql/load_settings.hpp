// SPDX-License-Identifier: Apache-2.0
// The setting `load`, with which `sluice copy` makes a SQL sink write all rows or none. See docs/internals/copy.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/type.hpp>

namespace sluice::sql {

inline constexpr const char* kLoadSettingDescription = "The plan of a load, as JSON. Only `sluice copy` sets it.";
// The record of a malformed row has this header, with the cause.
inline constexpr std::string_view kBadRowHeader = "sluice.bad_row";
// A JSON array of the columns whose null is the JSON value, not SQL's NULL.
inline constexpr std::string_view kJsonNullsHeader = "sluice.json_nulls";

enum class LoadMode : std::uint8_t { kCreate, kAppend, kReplace, kUpsert };

struct LoadColumn {
  std::string name = {};
  Type type = {};
  bool is_new = false;
  bool is_inferred = false;  // all of the input's values are of this kind
  bool retype = false;
};

// How a load uses the table that remembers its files.
struct LedgerSettings {
  std::string directory = {};     // has the lists that the sink and the survey exchange
  std::uint64_t entries_max = 0;  // for the step `describe`
  bool is_required = false;       // the load fails if it cannot record its files, or if another load has recorded one of them
  bool has_files = false;         // the survey has listed them
  bool skips_files = false;       // the survey has relied on the entries
  bool forgets = false;           // the table was empty, so the entries up to `last_entry` are deleted
  std::uint64_t last_entry = 0;   // as `describe` has returned it
  // With this digest of a SOURCE, `describe` only tells whether the table has one of its files.
  std::string source = {};
  bool lists_others = false;                    // `describe` also lists the files of the SOURCE in all tables
  std::vector<std::string> source_tables = {};  // it lists none if each of these tables has one
  // These repeat the load's own settings.
  std::vector<std::string> upsert_key = {};  // empty in other modes
  std::vector<std::string> unloaded = {};    // the table's columns that an upsert leaves alone
  bool is_direct = false;
};

struct LoadSettings {
  bool is_set = false;
  LoadMode mode = LoadMode::kCreate;
  std::vector<std::string> key = {};
  std::vector<LoadColumn> columns = {};
  bool retype = false;
  bool resumed = false;
  bool direct = false;
  LedgerSettings ledger = {};

  // An empty text is no load. Throws ConfigError.
  [[nodiscard]] static LoadSettings parse(std::string_view json);
  // Whether the column's strings are the server's own text. For a JSON column, they are then documents.
  [[nodiscard]] bool sends_text(std::string_view column) const;
  // Whether none of the table's earlier rows remain.
  [[nodiscard]] bool starts_empty() const { return mode == LoadMode::kCreate || mode == LoadMode::kReplace; }
  [[nodiscard]] bool has_plan() const { return !columns.empty(); }
  [[nodiscard]] bool is_staged() const { return is_set && !direct; }
};

inline constexpr std::string_view kStagingPrefix = "sluice_load_";
// The unquoted name of a connector's staging table. The names of the load's other tables start with it.
[[nodiscard]] std::string staging_name(std::string_view connector);
// Whether `table` belongs to a load that began more than a week before that of `connector`.
[[nodiscard]] bool is_abandoned_staging(std::string_view table, std::string_view connector);

}  // namespace sluice::sql
