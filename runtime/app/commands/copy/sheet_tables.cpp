// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/sheet_tables.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {
namespace {

const boost::json::value& sheet_fact(const InputFile& file, std::string_view name) {
  static const boost::json::value none;
  const boost::json::value* const sheet = file.raw.if_contains("sheet");
  return sheet != nullptr ? value_field(*sheet, name) : none;
}

std::string sheet_text_fact(const InputFile& file, std::string_view name) {
  return parsed_as<std::string>(sheet_fact(file, name));
}

}  // namespace

Result<void> check_sheet_options(const CopyJob& job) {
  if (job.options.sheets.empty()) return {};
  if (!job.reads_files() || job.source.kind != CopyAddress::Kind::kLocal)
    return fail(Errc::kInvalidArgument, "--sheet applies only to Excel workbooks that are local files or downloads");
  if (job.options.follow && !follows_by_loads(job))
    return fail(Errc::kInvalidArgument, "--sheet with --follow needs a load into PostgreSQL, MySQL or SQLite");
  return {};
}

std::vector<InputTable> take_named_tables(std::vector<InputTable>& tables) {
  std::vector<InputTable> named;
  for (InputTable& table : tables) {
    for (const InputFile& file : table.files) {
      const std::string name = sheet_text_fact(file, "table");
      if (name.empty()) continue;
      const auto found = std::ranges::find(named, name, &InputTable::name);
      InputTable& own = found != named.end() ? *found : named.emplace_back(InputTable{.name = name});
      own.files.push_back(file);
      for (const std::string& column : table.columns) {
        if (std::ranges::count(own.columns, column) == 0) own.columns.push_back(column);
      }
    }
    std::erase_if(table.files, [](const InputFile& file) { return !sheet_text_fact(file, "table").empty(); });
  }
  std::erase_if(tables, [](const InputTable& table) { return table.files.empty(); });
  return named;
}

bool has_chosen_sheet(const InputTable& table) {
  return std::ranges::any_of(table.files, [](const InputFile& file) { return sheet_fact(file, "is_chosen") == true; });
}

void set_table_of_sheets(InputTable& table, const std::string& name, bool has_siblings) {
  for (InputFile& file : table.files) {
    boost::json::value* const sheet = file.raw.if_contains("sheet");
    if (sheet == nullptr) continue;
    sheet->as_object()["table"] = name;
    sheet->as_object()["has_siblings"] = has_siblings;
  }
}

void add_cells_below(const std::vector<InputTable>& tables, std::vector<SkippedFile>& skipped) {
  for (const InputTable& table : tables) {
    for (const InputFile& file : table.files) {
      if (const std::string cells = sheet_text_fact(file, "cells_below"); !cells.empty())
        skipped.push_back({fmt::format("{} of {}", cells, file.shown), "the range ends above that; --sheet names another range"});
    }
  }
}

}  // namespace sluice::app
