// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include <sluice/record.hpp>

#include "announcement.hpp"
#include "connectors/lib/parquet/file_writer.hpp"
#include "hive_path.hpp"
#include "key_template.hpp"
#include "object_store.hpp"
#include "parquet_rows.hpp"
#include "shared_types.hpp"
#include "table_directory.hpp"
#include "upserter.hpp"

namespace sluice::s3 {

// Turns the records of one partition into objects, each record once. There is one open object per directory and Parquet table, and they
// are uploaded together.
//
// Every object is a multipart upload, announced in the partition's state object before any data is sent. Recovery aborts these uploads, so
// a delayed request cannot complete one later. If an object is then missing, the offsets are read again, and the records that the other
// objects hold are dropped. In upsert mode, recovery deletes those objects instead, unless the earlier rows of their keys were removed.
class PartitionWriter {
 public:
  // Recovers the partition's position from the bucket.
  PartitionWriter(const SinkSettings& settings, ObjectStore& store, ParquetRows& rows, Context& context, const Assignment& part);

  // Adds the record at index `first` and those that share its offset (a transform can split a record), or throws and adds none.
  // Uploads the open objects first if they are full. Returns the next index.
  [[nodiscard]] std::uint32_t append(const Batch& batch, std::uint32_t first);
  // Uploads the open objects, if any. After a failure, they take no more records and the call can be repeated.
  void upload();

  // True after an `end` marker outside append mode, when no more rows are worth waiting for.
  [[nodiscard]] bool has_ended_table() const { return has_ended_table_; }
  [[nodiscard]] std::uint64_t durable_next() const { return durable_next_; }
  [[nodiscard]] std::size_t buffered_bytes() const;

 private:
  struct Target {
    std::string directory{};
    parquet::TablePtr table{};  // null unless the format is Parquet

    friend auto operator<=>(const Target&, const Target&) = default;
  };
  struct TargetHash {
    std::size_t operator()(const Target& target) const {
      return std::hash<std::string>()(target.directory) ^ std::hash<parquet::TablePtr>()(target.table);
    }
  };
  struct OpenObject {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::string body{};
    SharedTypes::File columns{};                  // has the schema once the object is sealed
    std::unique_ptr<parquet::FileWriter> file{};  // becomes the body when it is sealed
    OffsetList offsets{};
    std::vector<Upserter::RowOrigin> rows{};  // in upsert mode
    bool sealed = false;                      // the body is final and compressed
    std::optional<Upload> attempt{};
    bool in_doubt = false;  // the attempt has failed, or may have
    bool complete = false;
  };
  struct Entry {
    Target target{};
    bool skipped = false;
    OpenObject* object = nullptr;  // null if the target has no open object
    DatasetPtr dataset{};
    bool has_row = true;  // false for the marker that ends an empty table
  };

  void recover();
  void set_scope(const NameTemplate::Input& input, JsonValue payload, bool is_first);
  void note_change_log();
  [[nodiscard]] bool abort_or_confirm(const Upload& attempt);
  [[nodiscard]] bool is_written(const std::string& directory, std::uint64_t offset) const;
  [[nodiscard]] NameTemplate::Input input_of(const Batch& batch, const Record& record) const;
  void claim_directory(const NameTemplate::Input& input, JsonValue payload);
  // Returns true if the record ends a snapshot that has no rows.
  [[nodiscard]] bool apply_marker(const Batch& batch, const Record& record);
  void select_table(const Batch& batch, const Record& record, std::uint32_t index, JsonValue payload);
  void set_directory(const Batch& batch, const Record& record, JsonValue payload, std::string& directory);
  void check_new_directory(const std::string& directory);
  void prepare(const Batch& batch, std::uint32_t first, bool ends_empty_table);
  [[nodiscard]] bool has_space_for_entries() const;
  // Returns the object's uncompressed size.
  std::size_t encode(const Batch& batch, const Record& record, std::size_t index, OpenObject& object);
  void seal(const Target& target, OpenObject& object) const;
  void for_each_object(std::size_t threads, const std::function<void(const Target&, OpenObject&)>& work);
  [[nodiscard]] std::vector<SharedTypes::File> seal_all();
  void announce();
  void upload_upserts(const std::vector<SharedTypes::File>& files);
  void send_all();
  void send(OpenObject& object);

  const SinkSettings& settings_;
  ObjectStore& store_;
  ParquetRows& rows_;
  Context& context_;
  PathTemplate path_;
  std::optional<HivePath> hive_path_;  // replaces path_ for Parquet
  parquet::Tables* tables_ = nullptr;  // of the partition's topic
  std::optional<SharedTypes> shared_types_;
  std::optional<TableDirectory> table_directory_;  // if the settings manage tables
  std::optional<Upserter> upserter_;
  Upserter::Scope scope_;        // of the open objects
  Upserter::Scope entry_scope_;  // of entries_
  std::uint64_t rows_added_ = 0;
  bool has_last_rows_ = false;  // the open objects have one row for each key
  bool is_change_log_ = false;
  std::string stem_;       // identifies the partition
  std::string file_stem_;  // the start of its file names
  std::string state_key_;
  std::string origin_;
  std::uint64_t durable_next_;
  std::uint64_t accepted_next_ = 0;
  std::map<Target, OpenObject> objects_;
  std::unordered_map<Target, OpenObject*, TargetHash> object_index_;
  bool closed_ = false;  // an object is full, or the upload has begun
  bool has_ended_table_ = false;
  cdc::TableInfoReader source_tables_;
  std::size_t offset_bytes_ = 0;
  std::vector<AnnouncedObject> written_;                               // before a crash, with offsets from durable_next_ on
  std::map<std::string, std::vector<std::uint64_t>> written_offsets_;  // the same, by directory
  std::vector<Entry> entries_;                                         // the records that share the current offset
  std::optional<std::chrono::minutes> cached_time_;
  std::string cached_directory_;
  std::optional<std::string> claimed_directory_;  // the last one
};

}  // namespace sluice::s3
