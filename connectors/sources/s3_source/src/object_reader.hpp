// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <stdexcept>

#include "connectors/lib/readers/csv_table.hpp"
#include "connectors/lib/readers/decompressor.hpp"
#include "connectors/lib/readers/parquet_reader.hpp"
#include "connectors/lib/readers/reader.hpp"
#include "connectors/lib/s3/client.hpp"

namespace sluice::s3 {

// Begins or continues the survey of a CSV object. Throws as ObjectReader does. `client` must outlive `table`.
void survey_step(Client& client, const ObjectInfo& object, const readers::Position& start, readers::CsvTable& table);

// Reads the records of a non-empty object with range requests, in bounded memory. Detects gzip and zstd by content.
// A failed request throws OutcomeError and can be retried. Undecodable content throws std::runtime_error and ends the reader's use.
class ObjectReader {
 public:
  enum class Step : std::uint8_t { kMore, kFull, kEnd };

  // `start` is empty or an earlier position(). `options` and `table` must outlive the reader.
  ObjectReader(Client& client, ObjectInfo object, readers::Position start, const readers::Options& options, readers::CsvTable& table,
               std::vector<parquet::PartitionColumn> partitions);

  // Decodes one more chunk, with at most one request unless the object is Parquet or needs a survey.
  [[nodiscard]] Step read(readers::Consumer& consumer);
  // Also valid after an exception.
  [[nodiscard]] readers::Position position() const { return parquet_ ? parquet_->position() : reader_->position(); }

 private:
  void restart(readers::Position start);
  void fill();
  void detect_parquet();
  void read_range(std::uint64_t offset, char* out, std::size_t size);
  void download();
  [[nodiscard]] std::string_view decompress();

  Client& client_;
  ObjectInfo object_;
  const readers::Options& options_;
  std::vector<parquet::PartitionColumn> partitions_;  // for a Parquet object
  readers::CsvTable& table_;
  std::optional<readers::Reader> reader_;
  std::optional<readers::ParquetReader> parquet_;  // replaces reader_
  std::uint64_t resume_ = 0;
  std::uint64_t downloaded_ = 0;
  std::uint64_t decoded_ = 0;  // the uncompressed offset of the next chunk
  std::string range_;
  std::string_view input_;  // the unconsumed end of range_
  std::string output_;
  std::optional<readers::Decompressor> decompressor_;
  bool output_pending_ = false;
};

}  // namespace sluice::s3
