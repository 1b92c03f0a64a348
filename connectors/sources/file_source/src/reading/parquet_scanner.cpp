// SPDX-License-Identifier: Apache-2.0
#include "reading/parquet_scanner.hpp"

namespace sluice::file_source {
namespace {

constexpr int kParquetStepsPerScan = 256;

// A position of another format counts only at the end of the file, where start_from = "latest" has put it.
readers::Position parquet_start(const Point& point, const Point& file) {
  if (point.offset == file.offset && point.detail == 0) return readers::parquet_end(file.offset);
  return {point.offset, point.detail};
}

// The end of the file. A file that is still being written has no footer, and is not hashed at each change.
Point parquet_identity(FileContent& content, const Point& point) {
  const Point end = content.end_point();
  if (end.offset < 4 || content.read(end.offset - 4, 4) != "PAR1") return end;
  if (point.offset == end.offset && readers::is_parquet({}, "", "", {point.offset, point.detail})) return point;  // scan() verifies it
  return {end.offset, content.whole_fingerprint(end.offset), readers::parquet_end(end.offset).detail};
}

}  // namespace

ParquetScanner::ParquetScanner(FileContent& content, Point& point, std::vector<parquet::PartitionColumn> partitions,
                               const readers::Options& options)
    : content_(content),
      point_(point),
      file_(parquet_identity(content, point)),
      reader_(
          [&content](std::uint64_t offset, char* out, std::size_t size) {
            if (content.read(offset, out, size) < size) throw std::runtime_error("it was truncated while it was read");
          },
          file_.offset, parquet_start(point, file_), std::move(partitions), options, content.path()) {}

void ParquetScanner::update_point() {
  const readers::Position position = reader_.position();
  if (position.offset > 0) point_ = {file_.offset, file_.fingerprint, position.detail};
}

ScanResult ParquetScanner::scan(readers::Consumer& consumer) {
  if (!content_.contains(point_) || content_.status().size != file_.offset) return ScanResult::kChanged;
  if (point_.offset != file_.offset && readers::is_parquet({}, "", "", {point_.offset, point_.detail})) {
    throw readers::ReadError(readers::ReadError::Cause::kParquet, "bytes were appended after its footer");
  }
  for (int steps = 0; steps < kParquetStepsPerScan && !reader_.finished(); ++steps) {
    // No row is delivered that was decoded while the file was being replaced.
    if (!content_.contains(file_)) return ScanResult::kChanged;
    readers::Step step{};
    try {
      step = reader_.step(consumer);
    } catch (...) {
      update_point();  // the rows before the error are already in the batch
      throw;
    }
    update_point();
    if (step == readers::Step::kFull) return ScanResult::kFull;
  }
  return reader_.finished() ? ScanResult::kEnd : ScanResult::kMore;
}

}  // namespace sluice::file_source
