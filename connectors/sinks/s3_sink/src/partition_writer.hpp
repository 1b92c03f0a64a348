// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include <sluice/blocks/batch.hpp>
#include <sluice/record.hpp>
#include <sluice/values/misfit_report.hpp>

#include "announcement.hpp"
#include "avro_file.hpp"
#include "connect_value.hpp"
#include "connectors/lib/parquet/file_writer.hpp"
#include "connectors/lib/writers/text_file.hpp"
#include "existing_objects.hpp"
#include "hive_path.hpp"
#include "key_template.hpp"
#include "object_store.hpp"
#include "object_template.hpp"
#include "parquet_rows.hpp"
#include "path_clock.hpp"
#include "retry_order.hpp"
#include "shared_types.hpp"
#include "table_directory.hpp"
#include "text_rows.hpp"
#include "upserter.hpp"

namespace sluice::s3 {

// The name of a partition's state object, up to the hyphen before its hash.
[[nodiscard]] std::string partition_label(std::string_view topic, std::uint32_t partition);

// Turns the records of one partition into objects, each record once. There is one open object per directory and set of columns, and they
// are uploaded together.
//
// Every object is a multipart upload, announced in the partition's state object before any data is sent. Recovery aborts these uploads, so
// a delayed request cannot complete one later. If an object is then missing, the offsets are read again, and the records that the other
// objects hold are dropped. In upsert mode, recovery deletes those objects instead, unless the earlier rows of their keys were removed.
//
// With `object_template`, a key does not say where its object ends. No object is then replaced: ExistingObjects accounts for its records.
class PartitionWriter {
 public:
  // Recovers the partition's position from the bucket.
  PartitionWriter(const SinkSettings& settings, ObjectStore& store, ParquetRows& rows, Context& context, const Assignment& part);

  // Adds the record at index `first` and those that share its offset (a transform can split a record), or throws and adds none.
  // Uploads the open objects first if they are full. Returns the next index.
  // At `object_records` it also uploads afterwards. If that throws, the records stay, and a repeated call only finishes the upload.
  // In upsert mode, `original` is the writer of a retried dead letter's partition. Otherwise it is this one.
  [[nodiscard]] std::uint32_t append(const Batch& batch, std::uint32_t first, PartitionWriter& original);
  // Adds rows of block `index` with the effect of append(), and reports them. Returns false if the call of write_blocks must end.
  // Requires S3Sink::takes_blocks().
  [[nodiscard]] bool append_block(const BlockBatch& batch, std::uint32_t index, BlockResult& result);
  // Uploads the open objects, if any. After a failure, they take no more records and the call can be repeated.
  void upload();

  // True after an `end` marker outside append mode, when no more rows are worth waiting for.
  [[nodiscard]] bool has_ended_table() const { return has_ended_table_; }
  [[nodiscard]] std::uint64_t durable_next() const { return durable_next_; }
  [[nodiscard]] std::size_t buffered_bytes() const;

 private:
  struct Target {
    std::string directory{};    // with `object_template`, the key's stem
    parquet::TablePtr table{};  // null unless the format is Parquet
    CsvHeaderPtr header{};

    friend auto operator<=>(const Target&, const Target&) = default;
  };
  struct TargetHash {
    std::size_t operator()(const Target& target) const {
      return std::hash<std::string>()(target.directory) ^ std::hash<parquet::TablePtr>()(target.table) ^
             std::hash<CsvHeaderPtr>()(target.header);
    }
  };
  struct OpenObject {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::string body{};
    std::optional<DraftFile> draft{};             // takes the place of the body, and outlives `file`
    SharedTypes::File columns{};                  // has the schema once the object is sealed
    std::unique_ptr<parquet::FileWriter> file{};  // becomes the body when it is sealed
    std::optional<writers::TextFile> text{};      // the same for the formats of text
    std::string columns_body{};                   // of its columns file, until that is uploaded
    OffsetList offsets{};
    std::vector<Upserter::RowOrigin> rows{};  // in upsert mode
    bool sealed = false;                      // the body is final and compressed
    std::optional<Upload> attempt{};
    bool in_doubt = false;  // the attempt has failed, or may have
    bool complete = false;
    ConnectSchemaPtr schema{};             // with an envelope
    std::optional<AvroFileWriter> avro{};  // frames the body
  };
  struct Entry {
    Target target{};
    bool skipped = false;
    OpenObject* object = nullptr;  // null if the target has no open object
    DatasetPtr dataset{};
    bool has_row = true;    // false for the marker that ends an empty table
    JsonValue keyed_row{};  // in upsert mode, once its key is checked
    JsonValue row{};
    TextRows::Encoded encoded{};  // for CSV and JSON
  };
  struct NamedEntry {
    Target target{};
    bool skipped = false;
    std::int64_t time_ms = 0;
    std::string_view text{};  // what to write; it points into the batch or own_text
    std::string own_text{};
    ConnectSchemaPtr schema{};
    JsonDocument document{};
    JsonValue json{};  // missing unless a setting needs it
    parquet::Row row{};
    AvroDatum avro{};
  };
  // What only `object_template` needs.
  struct Named {
    Named(const SinkSettings& settings, ObjectStore& store)
        : keys(settings.object_template), clock(settings), existing(settings, store), converter(settings.parquet.max_columns) {}

    ObjectTemplate keys;
    PathClock clock;
    ExistingObjects existing;
    parquet::RowConverter converter;
    std::vector<Comparison> compared;  // at durable_next_
    std::deque<NamedEntry> entries;    // the records that share the current offset
    ConnectSchemaPtr last_schema;
    std::int64_t first_time_ms = 0;  // of the open objects
    bool is_retry = false;           // the partition holds dead letters
  };

  void recover();
  void set_scope(const NameTemplate::Input& input, JsonValue payload, bool is_first);
  void note_change_log();
  // `size` is 0 if only this writer uses the key.
  [[nodiscard]] bool abort_or_confirm(const Upload& attempt, std::uint64_t size);
  [[nodiscard]] bool is_written(const std::string& directory, std::uint64_t offset) const;
  [[nodiscard]] NameTemplate::Input input_of(const Batch& batch, const Record& record) const;
  void claim_directory(const NameTemplate::Input& input, JsonValue payload);
  // Returns true if the record ends a snapshot that has no rows.
  [[nodiscard]] bool apply_marker(const Batch& batch, const Record& record);
  void select_table(const Batch& batch, const Record& record, std::uint32_t index, JsonValue payload);
  void set_directory(const Batch& batch, const Record& record, JsonValue payload, std::string& directory);
  void check_new_directory(const std::string& directory);
  void prepare(const Batch& batch, std::uint32_t first, bool ends_empty_table);
  void prepare_upserts(const Batch& batch, std::uint32_t first, bool ends_empty_table, RetryOrder& order);
  void report_misfits();
  void encode_text_rows(const Batch& batch, std::uint32_t first);
  // Creates it for the first row.
  [[nodiscard]] writers::TextFile& text_of(OpenObject& object, const Target& target) const;
  [[nodiscard]] bool has_space_for_entries() const;
  // Returns the object's uncompressed size.
  std::size_t encode(const Batch& batch, const Record& record, std::size_t index, OpenObject& object);
  void write_to_draft(OpenObject& object);
  void count_record(OpenObject& object, std::uint64_t offset, std::size_t size);
  // Ends the addition of the records up to `offset`.
  void accept(std::uint64_t offset);
  // Adds the rows that go to the same file as row `model`, which was appended last. Returns their number.
  [[nodiscard]] std::uint32_t append_rows_after(const BlockRows& rows, std::uint32_t model);
  void append_to_directories(const Batch& batch, std::uint32_t first, std::uint32_t end, PartitionWriter& original);
  void append_named(const Batch& batch, std::uint32_t first, std::uint32_t end);
  void read_named(const Batch& batch, const Record& record, NamedEntry& entry);
  [[nodiscard]] bool can_project(const ConnectSchema& from, const ConnectSchema& to) const;
  [[nodiscard]] bool has_space_for_named(std::size_t count) const;
  [[nodiscard]] std::string named_key(const std::string& stem, std::uint64_t offset) const;
  void check_named_key(const std::string& key);
  void prepare_named(NamedEntry& entry, std::uint64_t offset);
  void add_named(const NamedEntry& entry, std::uint64_t offset);
  [[nodiscard]] Upload create_upload(const Target& target, const OpenObject& object);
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
  values::MisfitReport misfits_{context_};
  PathTemplate path_;
  std::optional<HivePath> hive_path_;  // replaces path_ for the formats of tables
  parquet::Tables* tables_ = nullptr;  // of the partition's topic
  std::optional<SharedTypes> shared_types_;
  std::optional<TextRows> text_rows_;
  std::string line_;
  std::optional<TableDirectory> table_directory_;  // if the settings manage tables
  std::optional<Upserter> upserter_;
  std::optional<RetryOrder> retry_order_;
  std::unique_ptr<Named> named_;
  std::uint64_t open_records_ = 0;
  std::optional<std::uint64_t> uploading_offset_;  // it was added, but append() threw
  Upserter::Scope scope_;                          // of the open objects
  Upserter::Scope entry_scope_;                    // of entries_
  std::uint64_t rows_added_ = 0;
  bool has_last_rows_ = false;  // the open objects have one row for each key
  bool is_change_log_ = false;
  bool uses_drafts_ = settings_.staged;  // a daemon must survive a full disk, so it keeps the bytes in memory
  std::string stem_;                     // identifies the partition
  std::string file_stem_;                // the start of its file names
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
