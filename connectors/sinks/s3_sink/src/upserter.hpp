// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <span>

#include <sluice/change/table_schema.hpp>

#include "connectors/lib/upserts/keyless_rows.hpp"
#include "row_keys.hpp"
#include "table_directory.hpp"

namespace sluice::s3 {

// Applies mode = "upsert" for one partition. New rows go to new files; after their upload, the earlier files are rewritten without the rows
// that have the same keys. The files of a reload collect under `state_prefix`, and replace the table's files at its `end` marker.
// Only the files of the rows' own partition are changed, so workers need no lock. Partitions have no order, so a key in two is an error.
// Every function can be repeated after a failure or a crash.
class Upserter {
 public:
  // What the rows of one upload have in common.
  struct Scope {
    std::string directory{};  // of the table
    std::string stream{};     // these three are the original's for a retried dead letter
    std::string topic{};
    std::uint32_t partition = 0;
    bool is_staged = false;
    std::vector<KeyColumn> key{};

    [[nodiscard]] Batch::Location location() const { return {stream, topic, partition}; }
    bool operator==(const Scope&) const = default;
  };
  struct RowOrigin {
    std::uint64_t number = 0;  // ascends over all files of an upload
    bool is_delete = false;    // the row has only a key
  };
  struct NewFile {
    std::string_view directory{};
    std::string* body = nullptr;
    std::vector<RowOrigin>* rows = nullptr;  // cleared if the file keeps no row
  };

  // The arguments must outlive the object.
  Upserter(const SinkSettings& settings, ObjectStore& store, Context& context, TableDirectory& tables);

  // Valid until the next call. Throws RecordError if `row` exists and lacks a field of its key.
  [[nodiscard]] const Scope& scope_of(const NameTemplate::Input& input, JsonValue row);
  // Where to upload the file that readers will find at `key`.
  [[nodiscard]] std::string upload_key(const Scope& scope, const std::string& key) const;

  // Removes all but the last row of each key from the files, and that one too if it is a delete. Call it once for each upload.
  void keep_last_rows(const Scope& scope, std::span<const NewFile> files);
  // Removes those keys from the partition's other files. `uploaded` says whether each new file has rows. Returns true if the table now
  // consists of the uploaded files.
  [[nodiscard]] bool remove_earlier_rows(const Scope& scope, const std::map<std::string, bool>& uploaded);

  // Returns true if the reload will replace all files of the directory.
  [[nodiscard]] bool begin_reload(const NameTemplate::Input& input);
  void end_reload(const NameTemplate::Input& input);

 private:
  struct KeyRange {
    std::string lowest{};
    std::string highest{};
  };
  // Finds the rows that append mode or another key has left behind.
  struct Census {
    std::vector<std::size_t> hashes{};  // of the keys
    std::size_t keyless = 0;
  };
  struct StoredFile {
    std::string body{};
    std::vector<std::optional<RowKey>> keys{};
  };

  [[nodiscard]] std::string staging_directory() const;
  [[nodiscard]] std::vector<std::string> staged_files(const std::string& directory);
  [[nodiscard]] std::string reload_version(const Record& record);
  [[nodiscard]] const std::string& open_reload(const std::string& directory);
  [[nodiscard]] bool is_uploaded(const RowKey& key) const;
  [[nodiscard]] bool may_have_uploaded_key(const std::string& file) const;
  // Also notes the range of its keys. Returns nothing if the file has gone.
  [[nodiscard]] std::optional<StoredFile> read_file(const Scope& scope, const std::string& file);
  void check_sibling(const Scope& scope, const std::string& file);
  // Returns true if the file still has a row. Counts those rows if there is a `census`.
  [[nodiscard]] bool remove_rows(const Scope& scope, const std::string& file, Census* census);
  void report(const Scope& scope, Census& census);

  const SinkSettings& settings_;
  ObjectStore& store_;
  Context& context_;
  TableDirectory& tables_;
  TableSchemaReader schemas_;
  cdc::TableInfoReader infos_;
  Scope scope_;
  upserts::KeylessRows keyless_;
  std::map<std::string, std::string> reloads_;  // by directory: the version of the table that is being staged, or empty
  std::vector<RowKey> keys_;                    // of the current upload, sorted
  std::optional<Scope> ranges_scope_;           // set once all files were read for it
  std::map<std::string, KeyRange> ranges_;      // by file; a file only loses rows, so its range stays valid
  std::optional<Upload> rewrite_;               // an attempt that may still complete
};

}  // namespace sluice::s3
