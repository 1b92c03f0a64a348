// SPDX-License-Identifier: Apache-2.0
// The files that a table has already, and how an input is recognised as one of them. docs/internals/copy.md gives the rules.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connectors/lib/readers/reader.hpp"
#include "connectors/lib/readers/selection/content.hpp"

namespace sluice::readers {

// "/logs/a.csv" for "/logs/a.csv.1", "/logs/a.csv-20260301.gz" and itself.
[[nodiscard]] std::string_view unrotated_name(std::string_view path);
// Whether the file name of `path` has that of `earlier` among its words, as "a_20260301.csv.gz" has "a.csv".
[[nodiscard]] bool keeps_name(std::string_view earlier, std::string_view path);

// The compression that a file's name shows, and whether the file is a member of an archive or a workbook.
using Packing = std::pair<Compression, bool>;

// The values that a file's rows have in the column of --file-column.
struct RowLabels {
  // How the table's rows with these values compare with the entry's number of rows.
  enum class Count : std::uint8_t {
    kAssumed,  // an earlier release has not recorded the values, so only an equal number confirms them
    kExact,
    kAtMost,  // an upsert may have overwritten rows, or bad rows were set aside
  };

  std::string column = {};           // empty if some rows have no such value
  std::set<std::string> names = {};  // several if the file has grown after a rename
  Count count = Count::kAssumed;
};

// One entry of a table's ledger.
struct KnownFile {
  std::uint64_t entry = 0;
  std::string path = {};
  std::uint64_t bytes = 0;  // of the content that was loaded
  std::uint64_t rows = 0;
  std::uint64_t digest = 0;
  std::string loaded_at = {};
  std::string source = {};  // identifies the SOURCE of the command
  std::string stamp = {};   // empty if the end of the file was left for later
  std::string identity = {};
  std::uint64_t stored_bytes = 0;
  std::int64_t modified_us = 0;
  ContentDigest::Checkpoint checkpoint = {};
  FileFormat format = FileFormat::kLines;
  std::uint64_t top_lines = 0;
  unsigned date_orders = 0;  // with `decimal_separator`, what the load has shown about ambiguous values; 0 if nothing
  char decimal_separator = '\0';
  RowLabels labels = {};
  // The file's first name below the source's directory, which orders it among the files of an upsert. Empty if an earlier release wrote
  // the entry.
  std::string first_name = {};
  bool is_claimed = false;  // an input has this content, or is a changed version of the file

  // The sink's form of a new entry, which takes the place of the entries `replaces`.
  [[nodiscard]] std::string to_json(const std::vector<std::uint64_t>& replaces) const;
};

// An input starts with the content of `file`.
struct FileMatch {
  KnownFile* file = nullptr;
  std::optional<ContentDigest> grown = {};  // of that content, if more follows
};

class KnownFiles {
 public:
  // `json` is what the sink has exported. An entry that cannot be read is ignored. Throws RecordError for invalid JSON.
  explicit KnownFiles(std::string_view json);

  [[nodiscard]] const KnownFile* newest() const { return files_.empty() ? nullptr : &files_.front(); }
  [[nodiscard]] std::span<KnownFile> all() { return files_; }
  // Whether the table may have rows with this label from a file that no longer has an entry. An entry without bytes records that.
  [[nodiscard]] bool is_retired(const std::string& label) const { return retired_labels_.contains(label); }
  [[nodiscard]] KnownFile* at(std::string_view path) const;
  // The entries of the file with the input's inode.
  [[nodiscard]] std::vector<KnownFile*> with_identity(const SurveyInput& input) const;
  // The entries of all sheets of the workbook that has this sheet.
  [[nodiscard]] std::vector<KnownFile*> of_workbook(const SurveyInput& sheet, std::string_view path) const;
  // The entries that the input may have under another path. `name` is its path below the source's directory.
  [[nodiscard]] std::vector<KnownFile*> related(const SurveyInput& input, std::string_view path, std::string_view name);
  // The entries whose path is `path` without some of its directories, such as "t/a.csv" for "t/done/a.csv.gz" and "t/done.zip/a.csv".
  [[nodiscard]] std::vector<KnownFile*> above(std::string_view path) const;
  // The entries from which compressing, archiving or unpacking has probably made the input. They have exactly its content.
  [[nodiscard]] std::vector<KnownFile*> repacked_as(const SurveyInput& input, std::string_view path) const;
  // Claims the longest unclaimed candidate that the input starts with.
  // With `trusts_start`, only the end of a large grown file is compared.
  [[nodiscard]] static FileMatch claim(const SurveyInput& input, std::vector<KnownFile*> candidates, bool trusts_start);

 private:
  using Index = std::multimap<std::string_view, KnownFile*>;

  std::vector<KnownFile> files_;  // the newest first
  Index by_path_;
  Index by_identity_;
  Index by_unrotated_name_;
  std::map<std::size_t, Index> by_name_;                                           // by the number of slashes in the name
  std::multimap<std::pair<std::uint64_t, std::uint64_t>, KnownFile*> by_content_;  // by size and digest
  std::set<Packing> packings_;
  std::set<std::string> retired_labels_;
};

}  // namespace sluice::readers
