// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/file_reader.hpp"

#include <strings.h>

#include <algorithm>
#include <utility>

#include <sluice/change/table.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/parquet/library.hpp"

namespace sluice::parquet {
namespace {

// Small row groups are read in one piece with their neighbours, instead of one request for each column.
constexpr std::uint64_t kWindowBytesMin = 4 << 20;
constexpr std::uint64_t kWindowBytesMax = 16 << 20;
constexpr std::uint64_t kFooterGuessBytes = 64 << 10;

}  // namespace

FileReader::Cursor::~Cursor() {
  release_batch();
  if (reader != nullptr) library().reader_free(reader);
}

void FileReader::Cursor::release_batch() {
  if (schema.release != nullptr) schema.release(&schema);
  if (rows.release != nullptr) rows.release(&rows);
  rows = {};
}

FileReader::FileReader(ReadAt read, std::uint64_t size, std::uint64_t first_row, std::vector<PartitionColumn> partitions)
    : read_(std::move(read)), size_(size), row_(first_row), partitions_(std::move(partitions)) {
  check_ends();
  check(library().reader_open({this, read_for_library, size}, 0, &file_, &cursor_.reader));
  if (file_.has_int96 != 0) check(library().reader_open({this, read_for_library, size}, 1, &file_, &nanoseconds_.reader));
}

void FileReader::check_ends() {
  prefetch(size_ - std::min(size_, kFooterGuessBytes), size_);
  if (window_.ends_with("PARE")) throw std::runtime_error("encrypted Parquet files are not supported");
  if (size_ > 8 && window_.ends_with("PAR1")) return;
  throw std::runtime_error("it has no Parquet footer, so it is truncated, still being written, or not a Parquet file");
}

int FileReader::read_for_library(void* self, std::uint64_t offset, char* out, std::size_t size) {
  auto& reader = *static_cast<FileReader*>(self);
  try {
    if (offset >= reader.window_offset_ && offset + size <= reader.window_offset_ + reader.window_.size()) {
      reader.window_.copy(out, size, offset - reader.window_offset_);
    } else if (size > 0) {
      reader.read_(offset, out, size);
    }
    return 0;
  } catch (...) {
    reader.read_error_ = std::current_exception();
    return 1;
  }
}

void FileReader::check(const char* error) {
  if (read_error_) std::rethrow_exception(read_error_);
  check_call(error);
}

void FileReader::prefetch(std::uint64_t begin, std::uint64_t end) {
  if (begin >= end || end > size_ || end - begin > kWindowBytesMax) return;
  if (begin >= window_offset_ && end <= window_offset_ + window_.size()) return;
  window_offset_ = begin;
  window_.resize(std::min(size_ - begin, std::max(end - begin, kWindowBytesMin)));
  read_(begin, window_.data(), window_.size());
}

std::uint64_t FileReader::count_rows() {
  std::uint64_t rows = 0;
  for (std::int32_t index = 0; index < file_.row_groups; ++index) {
    sluice_parquet_row_group group{};
    check(library().reader_describe(cursor_.reader, index, &group));
    rows += group.rows;
  }
  return rows;
}

bool FileReader::start_group() {
  for (; next_group_ < file_.row_groups; ++next_group_) {
    sluice_parquet_row_group group{};
    check(library().reader_describe(cursor_.reader, next_group_, &group));
    loaded_rows_ = group_end_;
    group_end_ += group.rows;
    if (group_end_ <= row_) continue;
    prefetch(group.begin, group.end);
    for (const Cursor* cursor : {&cursor_, &nanoseconds_}) {
      if (cursor->reader != nullptr) check(library().reader_start(cursor->reader, next_group_));
    }
    ++next_group_;
    return true;
  }
  loaded_rows_ = group_end_;
  return false;
}

bool FileReader::load() {
  view_.reset();
  cursor_.release_batch();
  nanoseconds_.release_batch();
  if (loaded_rows_ == group_end_ && !start_group()) return false;
  for (Cursor* cursor : {&cursor_, &nanoseconds_}) {
    if (cursor->reader == nullptr) continue;
    check(library().reader_next(cursor->reader, &cursor->schema, &cursor->rows));
    if (cursor->rows.length == 0 || cursor->rows.length != cursor_.rows.length || loaded_rows_ + cursor->rows.length > group_end_) {
      throw std::runtime_error("a row group does not have the number of rows that the footer states");
    }
  }
  loaded_rows_ += cursor_.rows.length;
  view_.emplace(cursor_.schema, cursor_.rows, nanoseconds_.reader != nullptr ? &nanoseconds_.rows : nullptr);
  if (table_schema_.empty()) describe_rows();
  if (!partitions_.empty()) view_->write_template(partition_json_);
  return true;
}

void FileReader::describe_rows() {
  TableSchema table = table_of(view_->type(nanoseconds_.reader != nullptr ? &nanoseconds_.schema : nullptr));
  partition_json_.clear();
  JsonWriter partitions(partition_json_, JsonWriter::Text::kUnchecked);
  partitions.begin_object();
  for (const PartitionColumn& partition : partitions_) {
    // Hive writes the names of directories in lower case.
    const auto has_name = [&](const TableColumn& column) { return ::strcasecmp(column.name.c_str(), partition.column.name.c_str()) == 0; };
    if (std::ranges::any_of(table.columns, has_name)) continue;
    partitions.key(partition.column.name).raw(partition.json);
    table.columns.push_back(partition.column);
  }
  partitions.end_object();
  table_schema_ = format_table_schema(table);
  if (partitions_.empty()) cell_names_ = view_->scalar_names();
  cell_texts_.resize(cell_names_.size());
  cells_.resize(cell_names_.size());
}

std::optional<std::string_view> FileReader::field_json(std::string_view name) {
  const JsonView* const column = view_->member(name);
  if (column == nullptr) return std::nullopt;
  json_.clear();
  column->append(cursor_.rows.offset + cursor_.rows.length - static_cast<std::int64_t>(loaded_rows_ - row_), scratch_, json_);
  return json_;
}

std::vector<std::string_view> FileReader::json_nulls() const {
  return view_->json_nulls(cursor_.rows.length - static_cast<std::int64_t>(loaded_rows_ - row_));
}

std::span<const blocks::Cell> FileReader::cells() {
  view_->read_cells(cursor_.rows.length - static_cast<std::int64_t>(loaded_rows_ - row_), scratch_, cell_texts_, cells_);
  return cells_;
}

std::string_view FileReader::json() {
  json_.clear();
  view_->append(cursor_.rows.length - static_cast<std::int64_t>(loaded_rows_ - row_), scratch_, json_);
  return json_;
}

}  // namespace sluice::parquet
