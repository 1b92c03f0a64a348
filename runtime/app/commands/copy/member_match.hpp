// SPDX-License-Identifier: Apache-2.0
// Tells which of an input's tables continue a table of an earlier load, by their files and columns.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "runtime/app/commands/copy/survey.hpp"

namespace sluice::app {

// Equal for two names that a SQL sink takes for one table.
[[nodiscard]] std::string table_key(const std::string& name);
// The name of a sheet, or that of a file without its extensions.
[[nodiscard]] std::string member_name(const std::string& path);
[[nodiscard]] bool is_sheet_path(const std::string& path);

// The files that the ledger has from one SOURCE. A sheet's path is that of its workbook, a slash and its name.
class EarlierFiles {
 public:
  struct Table {
    std::string name{};
    std::vector<std::string> paths{};
  };

  void add(const std::string& table, const std::string& path);
  void erase(const std::string& key);

  // By their keys.
  [[nodiscard]] const std::map<std::string, Table>& tables() const { return tables_; }
  [[nodiscard]] bool has(const std::string& key) const { return tables_.contains(key); }
  // The keys of the tables that have the file, which may have been compressed, or moved into a subdirectory or an archive.
  [[nodiscard]] std::set<std::string> owners_of(const InputFile& file) const;
  [[nodiscard]] std::set<std::string> owners_of(const InputTable& table) const;
  // Tables share files if the user has loaded one input into several tables of their choice.
  [[nodiscard]] bool share_files(const std::string& key, const std::string& other) const;

 private:
  [[nodiscard]] std::set<std::string> owners_of_path(const std::string& path) const;

  std::map<std::string, Table> tables_;
  std::map<std::string, std::set<std::string>> owners_;  // by the path without its extensions
};

// kNested: they are similar, and one has all columns of the other.
enum class ColumnFit : std::uint8_t { kNone, kSimilar, kNested, kEqual };

[[nodiscard]] ColumnFit column_fit(const std::vector<std::string>& one, const std::vector<std::string>& other);

// One of today's tables, compared with the table that the input was loaded into as a whole.
struct HeirCandidate {
  const InputTable* table = nullptr;
  ColumnFit fit = ColumnFit::kNone;
  bool has_its_files = false;
  bool has_own_table = false;  // and is therefore no heir
};

struct Heirs {
  std::vector<std::size_t> members{};  // the indexes of the candidates that continue the table together
  bool is_doubtful = false;            // there are none, but some candidate may be one
};

// `paths` are the table's earlier files. Without them, only the columns decide.
[[nodiscard]] Heirs find_heirs(std::span<const HeirCandidate> candidates, std::span<const std::string> paths);

}  // namespace sluice::app
