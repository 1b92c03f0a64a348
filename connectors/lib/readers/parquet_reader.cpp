// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/parquet_reader.hpp"

#include <fmt/format.h>

#include <system_error>

#include "connectors/lib/readers/decoder.hpp"
#include "connectors/lib/readers/plan/planned_values.hpp"

namespace sluice::readers {
namespace {

template <typename Work>
auto with_parquet_errors(std::uint64_t rows, Work work) {
  try {
    return work();
  } catch (const std::system_error&) {
    throw;
  } catch (const std::runtime_error& error) {
    throw ReadError(ReadError::Cause::kParquet, rows == 0 ? error.what() : fmt::format("after row {}: {}", rows, error.what()));
  }
}

}  // namespace

bool is_parquet(const Options& options, std::string_view name, std::string_view head, const Position& position) {
  if (options.format == FileFormat::kParquet || kind_of(position) == Kind::kParquet) return true;
  if (!options.detects() || options.allows_binary || options.lines.encoding == "binary" || position.offset > 0) return false;
  // A writer may have written only the first four bytes so far.
  return head.starts_with("PAR1\x15") || (head.starts_with("PAR1") && name.ends_with(".parquet"));
}

bool is_named_parquet(const Options& options, std::string_view name) {
  return is_parquet(options, name, "PAR1", {});
}

Position parquet_end(std::uint64_t size) {
  return make_position(size, Kind::kParquet, kParquetFinished);
}

ParquetReader::ParquetReader(parquet::ReadAt read, std::uint64_t size, const Position& start,
                             std::vector<parquet::PartitionColumn> partitions, const Options& options, std::string_view name)
    : read_(std::move(read)),
      size_(size),
      rows_(detail_of(start, Kind::kParquet) >> 1),
      finished_(start == parquet_end(size)),
      partitions_(std::move(partitions)),
      planned_(options.plan ? std::make_shared<PlannedValues>(*options.plan, name) : nullptr) {}

void ParquetReader::load() {
  try {
    if (!file_) file_.emplace(read_, size_, rows_, partitions_);
    finished_ = !file_->load();
    if (planned_ && !finished_) {
      file_->quote_json(planned_->plan().json_text_columns(), /*at_any_depth=*/false);
      file_->quote_json(planned_->plan().nested_json_columns(), /*at_any_depth=*/true);
    }
  } catch (...) {
    file_.reset();
    throw;
  }
  if (finished_) file_.reset();
}

Step ParquetReader::step(Consumer& consumer) {
  if (finished_) return Step::kMore;
  if (!file_ || !file_->has_row()) {
    with_parquet_errors(rows_, [&] { load(); });
    return Step::kMore;
  }
  for (; file_->has_row(); file_->advance(), ++rows_) {
    const std::string_view json = with_parquet_errors(rows_, [&] { return file_->json(); });
    Record record{.text = json, .end_offset = rows_ + 1, .json = true, .table_schema = file_->table_schema()};
    if (planned_) record = planned_->convert_record(record, file_->json_nulls());
    if (!consumer.consume(record)) return Step::kFull;
  }
  return Step::kMore;
}

Position ParquetReader::position() const {
  if (finished_) return parquet_end(size_);
  return make_position(rows_ == 0 ? 0 : size_, Kind::kParquet, rows_ << 1);
}

}  // namespace sluice::readers
