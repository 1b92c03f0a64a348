// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/member_match.hpp"

#include <algorithm>
#include <filesystem>

#include "runtime/app/commands/copy/column_names.hpp"
#include "runtime/app/commands/copy/table_name.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

constexpr int kMovedDepthMax = 4;

std::string workbook_of_sheet(const std::string& path) {
  return fs::path(path).parent_path().string();
}

// The files and workbooks of a series differ only in their numbers.
std::string series_of_member(const std::string& path) {
  std::string name = snake_case_name(member_name(is_sheet_path(path) ? workbook_of_sheet(path) : path));
  std::erase_if(name, [](char c) { return c == '_' || (c >= '0' && c <= '9'); });
  return name;
}

// The candidates that have the table's files, or further files of the same kind.
std::vector<std::size_t> heirs_by_files(std::span<const HeirCandidate> candidates, std::span<const std::string> paths) {
  std::set<std::string> series;
  std::set<std::string> sheets;
  for (const std::string& path : paths) {
    series.insert(series_of_member(path));
    if (is_sheet_path(path)) sheets.insert(member_name(path));
  }
  const auto may_be_heir = [](const HeirCandidate& each) { return each.has_its_files || each.fit >= ColumnFit::kNested; };
  std::map<std::string, int> rivals;  // by workbook
  for (const HeirCandidate& each : candidates) {
    for (const InputFile& file : each.table->files) {
      if (may_be_heir(each) && is_sheet_path(file.name)) ++rivals[workbook_of_sheet(file.name)];
    }
  }
  // A table that has taken files of unrelated names goes by their columns alone. It takes only one sheet of a workbook.
  const auto belongs = [&](const InputFile& file) {
    if (series.size() <= 1 && !series.contains(series_of_member(file.name))) return false;
    return !is_sheet_path(file.name) || rivals[workbook_of_sheet(file.name)] == 1 || sheets.contains(member_name(file.name));
  };
  std::vector<std::size_t> heirs;
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    const HeirCandidate& each = candidates[i];
    if (each.has_own_table || !may_be_heir(each)) continue;
    if (each.has_its_files || std::ranges::all_of(each.table->files, belongs)) heirs.push_back(i);
  }
  return heirs;
}

}  // namespace

std::string table_key(const std::string& name) {
  std::string key = name_in_lower_case(name);
  std::ranges::replace_if(key, [](char c) { return c == ' ' || c == '-' || c == '.'; }, '_');
  return key;
}

bool is_sheet_path(const std::string& path) {
  return name_in_lower_case(fs::path(path).parent_path().extension().string()).starts_with(".xls");
}

std::string member_name(const std::string& path) {
  const std::string name = fs::path(path).filename().string();
  return is_sheet_path(path) ? name : without_input_extension(name);
}

void EarlierFiles::add(const std::string& table, const std::string& path) {
  const std::string key = table_key(table);
  tables_.try_emplace(key, Table{.name = table}).first->second.paths.push_back(path);
  owners_[without_data_extension(path)].insert(key);
}

void EarlierFiles::erase(const std::string& key) {
  const auto table = tables_.extract(key);
  if (table.empty()) return;
  for (const std::string& path : table.mapped().paths) owners_[without_data_extension(path)].erase(key);
}

std::set<std::string> EarlierFiles::owners_of_path(const std::string& path) const {
  fs::path end = without_data_extension(fs::path(path).filename().string());
  for (fs::path kept = fs::path(path).parent_path(); kept.has_relative_path(); kept = kept.parent_path()) {
    fs::path start = kept;
    for (int depth = 0; depth <= kMovedDepthMax; ++depth, start = start.parent_path()) {
      const auto found = owners_.find((start / end).string());
      if (found != owners_.end() && !found->second.empty()) return found->second;
    }
    if (std::distance(end.begin(), end.end()) > kMovedDepthMax) break;
    end = kept.filename() / end;
  }
  return {};
}

std::set<std::string> EarlierFiles::owners_of(const InputFile& file) const {
  if (tables_.empty()) return {};
  if (std::set<std::string> owners = owners_of_path(file.name); !owners.empty()) return owners;
  std::error_code ignored;
  const std::string resolved = fs::weakly_canonical(file.name, ignored).string();
  return resolved == file.name ? std::set<std::string>() : owners_of_path(resolved);
}

std::set<std::string> EarlierFiles::owners_of(const InputTable& table) const {
  std::set<std::string> owners;
  for (const InputFile& file : table.files) owners.merge(owners_of(file));
  return owners;
}

bool EarlierFiles::share_files(const std::string& key, const std::string& other) const {
  const auto is_shared = [&](const std::string& path) { return owners_.at(without_data_extension(path)).contains(other); };
  return has(key) && std::ranges::any_of(tables_.at(key).paths, is_shared);
}

ColumnFit column_fit(const std::vector<std::string>& one, const std::vector<std::string>& other) {
  const auto comparable = [](const std::vector<std::string>& names) {
    std::set<std::string> forms;
    for (const std::string& name : names) {
      std::string letters = snake_case_name(name);
      std::erase(letters, '_');
      forms.insert(letters.empty() ? name : letters);
    }
    return forms;
  };
  const std::set<std::string> first = comparable(one);
  const std::set<std::string> second = comparable(other);
  const auto shared =
      static_cast<std::size_t>(std::ranges::count_if(first, [&](const std::string& name) { return second.contains(name); }));
  if (shared * 4 <= first.size() + second.size()) return ColumnFit::kNone;
  if (shared < std::min(first.size(), second.size())) return ColumnFit::kSimilar;
  return first.size() == second.size() ? ColumnFit::kEqual : ColumnFit::kNested;
}

Heirs find_heirs(std::span<const HeirCandidate> candidates, std::span<const std::string> paths) {
  if (std::vector<std::size_t> heirs = heirs_by_files(candidates, paths); !heirs.empty()) return {.members = std::move(heirs)};
  ColumnFit best = ColumnFit::kNone;
  for (const HeirCandidate& each : candidates) best = std::max(best, each.fit);
  Heirs heirs;
  for (std::size_t i = 0; i < candidates.size() && best != ColumnFit::kNone; ++i) {
    if (candidates[i].fit != best) continue;
    // The sheets of several months have the same columns, so next month's is no renamed one.
    if (candidates[i].has_own_table) return {};
    heirs.members.push_back(i);
  }
  if (heirs.members.size() > 1 || (best == ColumnFit::kSimilar && paths.empty())) return {.is_doubtful = true};
  return heirs;
}

}  // namespace sluice::app
