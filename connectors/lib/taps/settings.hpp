// SPDX-License-Identifier: Apache-2.0
// The settings that singer_source and airbyte_source share.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <vector>

#include <sluice/binding.hpp>

namespace sluice::taps {

enum class StrayOutput : std::uint8_t { kFail, kLog };
constexpr auto enum_names(StrayOutput /*unused*/) {
  return std::to_array<EnumName<StrayOutput>>({{"fail", StrayOutput::kFail}, {"log", StrayOutput::kLog}});
}

enum class Records : std::uint8_t { kRows, kChanges };
constexpr auto enum_names(Records /*unused*/) {
  return std::to_array<EnumName<Records>>({{"rows", Records::kRows}, {"changes", Records::kChanges}});
}

enum class NumberType : std::uint8_t { kDecimal, kDouble };
constexpr auto enum_names(NumberType /*unused*/) {
  return std::to_array<EnumName<NumberType>>({{"decimal", NumberType::kDecimal}, {"double", NumberType::kDouble}});
}

struct TapSettings {
  using PerStream = std::map<std::string, std::string>;

  std::vector<std::string> command;
  Secret config;
  std::map<std::string, Secret> secrets;
  std::map<std::string, std::string> env;
  std::string directory;
  std::vector<std::string> select;
  PerStream cursor_fields;
  PerStream key_fields;
  PerStream sync_modes;
  PerStream exclude_fields;
  Records records = Records::kRows;
  bool full_schema = false;
  NumberType number_type = NumberType::kDecimal;
  bool partial_rows = false;
  bool ignore_deletes = false;
  Duration interval{};
  Duration idle_timeout{};
  std::int64_t max_failed_runs = 0;
  Size max_line_bytes{};
  StrayOutput stray_output = StrayOutput::kFail;

  // `config` with `secrets` inserted. Throws ConfigError.
  [[nodiscard]] std::string config_json() const;
  // Throws ConfigError.
  void check() const;
};

// `modes` are the values that an entry of sync_modes may have.
template <typename S, typename Mode>
void bind_tap(Binding<S>& b, std::initializer_list<Mode> modes) {
  using namespace std::chrono_literals;
  using Texts = std::vector<std::string>;
  using PerStream = TapSettings::PerStream;
  constexpr Length kEntries{.min = 0, .max = 4096};
  b.template required<Texts>("command", &S::command, {.min = 1, .max = 256}, "The program, and any arguments that precede Sluice's own.");
  b.command("command");
  b.template optional<Secret>("config", &S::config, Secret(), {.min = 0, .max = 512 * 1024}, "The program's settings, as a JSON object.");
  b.template optional<std::map<std::string, Secret>>("secrets", &S::secrets, {}, kEntries,
                                                     "Strings to insert into config. A dot in a name selects a nested object.");
  b.template optional<std::map<std::string, std::string>>("env", &S::env, {}, kEntries, "Environment variables for the program.");
  b.file_only("env");
  b.template optional<std::string>("directory", &S::directory, "", "The program's working directory. Empty means /.");
  b.path("directory");
  b.file_only("directory");
  b.template optional<Texts>("select", &S::select, {"*"}, {.min = 1, .max = 4096}, "Streams to read: names, or patterns with * and ?.");
  b.template optional<PerStream>("cursor_fields", &S::cursor_fields, {}, kEntries, "For each stream, the field for incremental reads.");
  b.template optional<PerStream>("key_fields", &S::key_fields, {}, kEntries,
                                 "For each stream, the key's fields, separated by commas. Replaces the program's key.");
  b.template optional<PerStream>("sync_modes", &S::sync_modes, {}, kEntries, "For each stream, how it is read.");
  b.choices(modes);
  b.template optional<PerStream>("exclude_fields", &S::exclude_fields, {}, kEntries,
                                 "For each stream, the fields to leave out, separated by commas.");
  b.template optional<Records>("records", &S::records, Records::kRows,
                               "Store each row as the program wrote it, or as a change event for a sink in `cdc` mode.");
  b.template optional<bool>("full_schema", &S::full_schema, false,
                            "Also tell sinks the required fields and the key's order. In change events, arrays of scalars are lists, and a "
                            "value does not change a declared type.");
  b.template optional<NumberType>(
      "number_type", &S::number_type, NumberType::kDecimal,
      "In change events, the first type of a number without a scale. Use double if the sink has no decimal of any precision.");
  b.template optional<bool>(
      "partial_rows", &S::partial_rows, false,
      "The sink keeps the stored value of a field that a row from a database's log lacks, so do not warn about that.");
  b.template optional<bool>("ignore_deletes", &S::ignore_deletes, false,
                            "Keep rows that the origin has deleted, and do not warn about them.");
  b.template optional<Duration>("interval", &S::interval, 1h, {1s, 8760h}, "Time from the end of a successful run to the next run.");
  b.template optional<Duration>("idle_timeout", &S::idle_timeout, 30min, {1s, 168h},
                                "A run fails after this long without a record or a state. Also limits discovery.");
  b.template optional<std::int64_t>("max_failed_runs", &S::max_failed_runs, 0, {0, 1'000'000},
                                    "Stop the connector after this many failed runs in a row. 0 means never.");
  b.template optional<Size>("max_line_bytes", &S::max_line_bytes, 32 * kMiB, {kKiB, 256 * kMiB}, "Size limit of a message or a catalog.");
  b.template optional<StrayOutput>("stray_output", &S::stray_output, StrayOutput::kFail,
                                   "What to do with a line of standard output that is plain text.");
}

}  // namespace sluice::taps
