// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/columns/column_inputs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "codec/value/json.hpp"
#include "core/base/checksum.hpp"
#include "runtime/base/files.hpp"
#include "runtime/transform/columns/column_edit.hpp"
#include "runtime/transform/fields/field_watch.hpp"
#include "runtime/transform/python/script_files.hpp"
#include "runtime/transform/stage.hpp"

namespace sluice::transform {
namespace {

// Removes the first word from `text`. The result is empty at the end.
std::string_view take_mentioned_word(std::string_view& text) {
  const auto is_letter = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c >= 0x80; };
  const std::string_view rest(std::ranges::find_if(text, is_letter), text.end());
  const std::string_view word(rest.begin(), std::ranges::find_if_not(rest, is_letter));
  text = rest.substr(word.size());
  return word;
}

std::string setting_as_json(const Value* setting) {
  std::string text;
  if (setting != nullptr) std::ignore = write_json(*setting, text);
  return text;
}

bool may_add_columns(const Value& step) {
  std::vector<ColumnEdit> edits;
  read_column_edits(step, edits);
  return std::ranges::any_of(edits, [](const ColumnEdit& edit) {
    return edit.action == ColumnEdit::Action::kWrite || edit.action == ColumnEdit::Action::kRename ||
           edit.action == ColumnEdit::Action::kOpaque;
  });
}

void read_program_mentions(Options& options, const ChainOptions& chain, Mentions& read) {
  if (options.text("type") == "jq") return read.add(options.text("program"));
  read.add(setting_as_json(options.find("settings")));
  for (const auto& file : python_script_files(std::filesystem::path(chain.directory) / options.text("script")))
    read.add(files::read(file, kPythonScriptBytesMax).value_or(""));
}

// The default of `keep_missing` before edition 4. Such a program may set a column for some changes alone.
bool may_read_change(const Mentions& read) {
  constexpr std::array kWords{"op", "before", "snapshot", "headers", "unchanged", "__debezium_unavailable_value"};
  return std::ranges::any_of(kWords, [&](const char* word) { return read.has(word); });
}

std::vector<ColumnInputs::Assignment> read_assigned_columns(const Value& step, bool renames) {
  static const Keys kTables{optional_key("fields", KeyKind::kMap), optional_key("copy", KeyKind::kMap),
                            optional_key("templates", KeyKind::kMap)};
  Options options(step, "");
  options.declare(kTables);
  std::vector<ColumnInputs::Assignment> assignments;
  for (const config::Schema& table : kTables) {
    if ((table.name == "fields") != renames) continue;
    for (const auto& [key, value] : read_path_table(options, table.name, Path::Matches::kMany)) {
      ColumnInputs::Assignment& assignment = assignments.emplace_back();
      (renames ? assignment.sources : assignment.target).add(key.text());
      (renames ? assignment.target : assignment.sources).add(value.text());
    }
  }
  return assignments;
}

}  // namespace

void Mentions::add(std::string_view text) {
  for (auto word = take_mentioned_word(text); !word.empty(); word = take_mentioned_word(text)) words_.emplace(word);
}

bool Mentions::has(std::string_view column) const {
  for (auto word = take_mentioned_word(column); !word.empty(); word = take_mentioned_word(column)) {
    if (!words_.contains(word)) return false;
  }
  return true;
}

PathSubject subject_of(std::string_view path) {
  constexpr auto kIdentities = std::to_array<std::string_view>({"source.db", "source.schema", "source.table", "$topic"});
  constexpr auto kMembers = std::to_array<std::string_view>(
      {"op", "before", "source", "ts_ms", "ts_us", "ts_ns", "transaction", "unchanged", "updateDescription", "$headers", "$timestamp"});
  if (path.starts_with("payload.")) path.remove_prefix(path.find('.') + 1);
  if (std::ranges::count(kIdentities, path) > 0 || path.starts_with("$key")) return PathSubject::kIdentity;
  // An earlier step fails because of the row.
  if (path.contains(kStepFailedHeader)) return PathSubject::kRow;
  return std::ranges::count(kMembers, path.substr(0, path.find_first_of(".["))) > 0 ? PathSubject::kChange : PathSubject::kRow;
}

ColumnInputs ColumnInputs::of(Options& options, const Value& step, std::size_t index, std::size_t condition_paths,
                              const ChainOptions& chain) {
  const std::string_view type = options.text("type");
  ColumnInputs inputs{.adds_columns = type != "mask" && may_add_columns(step), .is_program = type == "jq" || type == "python"};
  if (inputs.is_program) {
    read_program_mentions(options, chain, inputs.read);
    inputs.keeps_missing = options.find("keep_missing") != nullptr ? options.flag("keep_missing") : may_read_change(inputs.read);
  }
  if (type == "flatten") inputs.separator = options.text("separator");
  const bool assigns = type == "add_fields" || type == "update_fields" || type == "rename_fields";
  if (assigns) inputs.assignments = read_assigned_columns(step, type == "rename_fields");
  inputs.is_constant = assigns && inputs.assignments.empty() && step.find("computed") == nullptr;
  const std::span watches(options.watches());
  for (const auto& watch : assigns ? watches.first(condition_paths) : watches) inputs.read.add(watch->path());
  inputs.tests_change = std::ranges::any_of(watches.first(condition_paths),
                                            [](const auto& watch) { return subject_of(watch->path()) == PathSubject::kChange; });
  // Only these tests accept an unchanged TOAST value.
  const std::string when = setting_as_json(step.find("when"));
  const bool tests_unchanged = when.contains(R"("exists":)") || when.contains("debezium");
  const bool passes = options.text("on_error") == "pass";
  if (inputs.adds_columns && (inputs.keeps_missing || inputs.tests_change || tests_unchanged || passes)) {
    const std::string basis = fmt::format("{} {} {}", inputs.keeps_missing, passes ? index + 1 : 0, when);
    inputs.id = fmt::format("{:08x}", xxh3_64(as_bytes(std::string_view(basis))) >> 32U);
  }
  return inputs;
}

}  // namespace sluice::transform
