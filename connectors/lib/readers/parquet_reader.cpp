// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/parquet_reader.hpp"

#include <fmt/format.h>

#include <system_error>

#include "connectors/lib/readers/cell_row.hpp"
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

// The file's current row.
class ParquetCells final : public CellRow {
 public:
  explicit ParquetCells(parquet::FileReader& file) : file_(file), cells_(file.cells()) {}

  [[nodiscard]] std::string_view text() override { return file_.json(); }
  void add_cells(blocks::Builder& builder) const override {
    for (std::size_t i = 0; i < cells_.size(); ++i) builder.add(i, cells_[i].kind, cells_[i].text);
  }
  [[nodiscard]] const std::vector<std::string>& names() const override { return file_.cell_names(); }
  [[nodiscard]] std::size_t row_bytes() const override {
    std::size_t bytes = 0;
    for (const blocks::Cell& cell : cells_) bytes += cell.text.size();
    return bytes;
  }

 private:
  parquet::FileReader& file_;
  std::span<const blocks::Cell> cells_;
};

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
  const bool has_cells = consumer.takes_cells() && !file_->cell_names().empty() && (!planned_ || planned_->keeps_scalar_rows());
  for (; file_->has_row(); file_->advance(), ++rows_) {
    if (!(has_cells ? offer_cells(consumer) : offer_json(consumer))) return Step::kFull;
  }
  return Step::kMore;
}

bool ParquetReader::offer_cells(Consumer& consumer) {
  ParquetCells row = with_parquet_errors(rows_, [&] { return ParquetCells(*file_); });
  const std::string_view description = planned_ ? planned_->plan().description() : file_->table_schema();
  return consumer.consume({.end_offset = rows_ + 1, .json = true, .table_schema = description, .csv_row = &row});
}

bool ParquetReader::offer_json(Consumer& consumer) {
  const std::string_view json = with_parquet_errors(rows_, [&] { return file_->json(); });
  const Record record{.text = json, .end_offset = rows_ + 1, .json = true, .table_schema = file_->table_schema()};
  return consumer.consume(planned_ ? planned_->convert_record(record, file_->json_nulls()) : record);
}

Position ParquetReader::position() const {
  if (finished_) return parquet_end(size_);
  return make_position(rows_ == 0 ? 0 : size_, Kind::kParquet, rows_ << 1);
}

}  // namespace sluice::readers
