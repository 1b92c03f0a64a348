// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>

#include <sluice/change/table_info.hpp>

#include "hive_path.hpp"
#include "object_store.hpp"

namespace sluice::s3 {

// A file's name is its stem and two offsets, joined by dashes.
[[nodiscard]] std::string_view stem_of_file(std::string_view key);
// Whether `existing_files` applies to a file in a table's directory.
[[nodiscard]] bool is_table_file(const SinkSettings& settings, std::string_view key);
// The start of `path_template` that names a table's directory. Throws ConfigError unless all levels below it are `name=value`.
[[nodiscard]] std::string table_pattern(std::string_view path_template);

// Applies `existing_files` and mode = "snapshot" to the files that a table's directory already has. One instance serves one partition.
// Every function can be repeated after a failure or a crash.
class TableDirectory {
 public:
  struct Files {
    std::vector<std::string> own{};       // have the records of one partition, including its retried dead letters
    std::vector<std::string> siblings{};  // the job's other files
    bool has_others = false;              // than `own`
  };

  // The names of the partition's files begin with `file_stem`, which ends with a hash of the topic's identity.
  TableDirectory(const SinkSettings& settings, ObjectStore& store, Context& context, const Assignment& part, std::string file_stem);

  // Call it before a file is written for the record. The job's first call for a directory refuses or deletes the files of others.
  // Returns true if it has found or left the directory without files.
  [[nodiscard]] bool claim(const NameTemplate::Input& input, JsonValue payload);
  // Deletes the partition's files before this `begin` marker. Returns true if the directory has no files afterwards.
  [[nodiscard]] bool restart(const NameTemplate::Input& input);
  [[nodiscard]] bool has_own_files(const NameTemplate::Input& input);

  // The directory of the record's table. Throws FatalError if the connector has written another topic or table to it, or a tap's table
  // from another partition.
  [[nodiscard]] const std::string& own_directory(const NameTemplate::Input& input, JsonValue payload);
  // Makes own_directory read the owner again, which another worker may have stored at the same time.
  void forget_owners() { owners_.clear(); }
  [[nodiscard]] Files files_of(const std::string& directory, const Batch::Location& partition);
  // What precedes the extension in the name of a file with the partition's records. The names of retried dead letters need it.
  [[nodiscard]] std::string partition_suffix(std::uint32_t partition) const;
  [[nodiscard]] std::string state_key(std::string_view subject, std::string_view extension) const;

 private:
  [[nodiscard]] std::string directory_of(const NameTemplate::Input& input, JsonValue payload);
  [[nodiscard]] std::vector<std::string> data_files(const std::string& directory);
  // The first offset in the file, if it is one of the partition's.
  [[nodiscard]] std::optional<std::uint64_t> own_offset(std::string_view key) const;
  // The `origin` in the state object of the partition that wrote the file. Returns nothing if this connector key has no such object.
  [[nodiscard]] const std::optional<std::string>& origin_of_file(std::string_view key);
  // Whether this job wrote the file, for any topic, and before or after a restore.
  [[nodiscard]] bool is_of_this_job(std::string_view key);
  // Whether this partition wrote the file before a restore, or before its topic was created again.
  [[nodiscard]] bool is_of_predecessor(std::string_view key);
  [[nodiscard]] bool has_records_of(std::string_view key, const Batch::Location& partition);
  void check_single_table(const std::string& directory, const Record& record);

  const SinkSettings& settings_;
  ObjectStore& store_;
  Context& context_;
  HivePath path_;
  std::string file_stem_;
  std::string job_;
  std::string origin_;
  std::map<std::string, std::optional<std::string>> origins_;  // by file stem; valid for one listing
  std::set<std::string> claimed_;
  std::string rendered_;
  std::map<std::string, std::string> owners_;  // the table of each directory
  cdc::TableInfoReader tables_;
};

}  // namespace sluice::s3
