// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <exception>
#include <functional>
#include <optional>

#include "connectors/lib/parquet/json_view.hpp"
#include "connectors/lib/parquet/partition_columns.hpp"

namespace sluice::parquet {

// Fills `out` with `size` bytes of the file, or throws.
using ReadAt = std::function<void(std::uint64_t offset, char* out, std::size_t size)>;

// Reads the rows of a Parquet file as JSON, a few megabytes at a time. Bad content throws std::runtime_error; exceptions of `read` pass
// through. The reader cannot be used after either.
class FileReader {
 public:
  // Reads the footer. Row groups before `first_row` are never read. Each row also gets those of `partitions` that the file lacks.
  FileReader(ReadAt read, std::uint64_t size, std::uint64_t first_row, std::vector<PartitionColumn> partitions);
  FileReader(const FileReader&) = delete;
  FileReader& operator=(const FileReader&) = delete;
  ~FileReader() = default;

  // The rows of the whole file, according to its footer.
  [[nodiscard]] std::uint64_t count_rows();
  // Decodes the next batch, which has no rows if it ends before `first_row`. Returns false at the end of the file.
  [[nodiscard]] bool load();
  [[nodiscard]] bool has_row() const { return row_ < loaded_rows_; }
  // Valid until the next call.
  [[nodiscard]] std::string_view json();
  // The names of the columns if the rows can be cells of a block, or else none. Valid once there is a row.
  [[nodiscard]] const std::vector<std::string>& cell_names() const { return cell_names_; }
  // The same row as json(), with one cell for each of those names. Valid until the next call of this function or load().
  [[nodiscard]] std::span<const blocks::Cell> cells();
  // One column of the row, or nothing if the file lacks it. Valid until the next call of this function or json().
  [[nodiscard]] std::optional<std::string_view> field_json(std::string_view name);
  // The value of cdc::kTableSchemaHeader for the rows. Valid once there is a row.
  [[nodiscard]] std::string_view table_schema() const { return table_schema_; }
  // The columns in which the row has the JSON document `null`, except for the quoted ones.
  [[nodiscard]] std::vector<std::string_view> json_nulls() const;
  // Gives these JSON columns of the current batch as strings with their text.
  void quote_json(const std::vector<std::string>& columns, bool at_any_depth) {
    for (const std::string& name : columns) view_->quote_json(name, at_any_depth);
  }
  void advance() { ++row_; }

 private:
  struct Cursor {
    Cursor() = default;
    Cursor(const Cursor&) = delete;
    Cursor& operator=(const Cursor&) = delete;
    ~Cursor();
    void release_batch();

    sluice_parquet_reader* reader = nullptr;
    ArrowSchema schema{};
    ArrowArray rows{};
  };

  static int read_for_library(void* self, std::uint64_t offset, char* out, std::size_t size);
  void check(const char* error);
  void check_ends();
  void prefetch(std::uint64_t begin, std::uint64_t end);
  [[nodiscard]] bool start_group();
  void describe_rows();

  ReadAt read_;
  std::uint64_t size_;
  std::uint64_t row_;
  std::uint64_t loaded_rows_ = 0;  // these two count from the start of the file
  std::uint64_t group_end_ = 0;
  std::int32_t next_group_ = 0;
  sluice_parquet_file file_{};
  std::exception_ptr read_error_;
  std::string window_;
  std::uint64_t window_offset_ = 0;
  Cursor cursor_;
  // An INT96 timestamp has nanoseconds and any year, which no Arrow type holds. Such a file is decoded twice.
  Cursor nanoseconds_;
  std::optional<JsonView> view_;
  JsonDocument scratch_;
  std::string json_;
  std::vector<std::string> cell_names_;
  std::vector<std::string> cell_texts_;
  std::vector<blocks::Cell> cells_;
  std::string table_schema_;
  std::vector<PartitionColumn> partitions_;
  std::string partition_json_ = "{}";  // has the last members of each row
};

}  // namespace sluice::parquet
