// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/parquet/file_reader.hpp"
#include "connectors/lib/readers/reader.hpp"

namespace sluice::readers {

inline constexpr std::size_t kParquetHeadBytes = 5;

// True if the input must be read with a ParquetReader. `head` is its start, or empty if that is not known yet.
[[nodiscard]] bool is_parquet(const Options& options, std::string_view name, std::string_view head, const Position& position);
// The same for an input that has not been opened.
[[nodiscard]] bool is_named_parquet(const Options& options, std::string_view name);
// The position after the last row of a Parquet file of that size.
[[nodiscard]] Position parquet_end(std::uint64_t size);

// Turns a Parquet file into records. Unlike Reader, it needs the whole file and random access. A position holds the file's size and the
// number of consumed rows, and a record's end_offset is its row number, counted from 1. Not thread-safe.
class ParquetReader {
 public:
  ParquetReader(parquet::ReadAt read, std::uint64_t size, const Position& start, std::vector<parquet::PartitionColumn> partitions,
                const Options& options, std::string_view name);

  // Either decodes a batch of rows, or offers the decoded rows to the consumer. Returns kMore or kFull.
  // Throws ReadError and what `read` throws; the call can then be repeated.
  [[nodiscard]] Step step(Consumer& consumer);
  [[nodiscard]] bool finished() const { return finished_; }
  [[nodiscard]] Position position() const;

 private:
  void load();
  // These two return the consumer's result for the current row.
  [[nodiscard]] bool offer_cells(Consumer& consumer);
  [[nodiscard]] bool offer_json(Consumer& consumer);

  parquet::ReadAt read_;
  std::uint64_t size_;
  std::uint64_t rows_;
  bool finished_;
  std::vector<parquet::PartitionColumn> partitions_;
  std::optional<parquet::FileReader> file_;
  std::shared_ptr<PlannedValues> planned_;  // null without a plan
};

}  // namespace sluice::readers
