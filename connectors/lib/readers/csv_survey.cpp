// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_survey.hpp"

#include "connectors/lib/readers/csv_rows.hpp"

namespace sluice::readers {
namespace {

// A survey of CSV yields no records, so a record means another format.
struct RefuseRecords final : Consumer {
  bool consume(const Record& /*record*/) override { return false; }
};

}  // namespace

CsvSurvey::CsvSurvey(const Options& options, std::string_view name, CsvColumns& columns)
    : options_(options), finished_(!options.csv.infer_types) {
  if (finished_) return;
  name_ = name;
  table_ = std::make_unique<CsvTable>(columns);
}

void CsvSurvey::rewind() {
  reader_.reset();
  head_.clear();
  offset_ = 0;
}

bool CsvSurvey::read(std::string_view chunk) {
  if (!reader_) reader_ = std::make_unique<Reader>(options_, name_, Position{}, table_.get());
  RefuseRecords consumer;
  table_->is_at_open_end = chunk.empty() && may_continue_ && has_open_line_;
  if (chunk.empty()) {
    (void)reader_->flush({.end = true, .groups = true}, consumer);
    return false;
  }
  reader_->feed(chunk);
  return reader_->drain(consumer) == Step::kMore;
}

void CsvSurvey::feed(std::string_view chunk, bool may_continue) {
  may_continue_ = may_continue;
  // In UTF-16 and UTF-32, zero bytes can follow the newline.
  if (const std::size_t last = chunk.find_last_not_of('\0'); last != std::string_view::npos) has_open_line_ = chunk[last] != '\n';
  offset_ += chunk.size();
  if (head_.size() <= options_.lines.max_line_bytes && (!reader_ || reader_->position().offset == 0)) head_ += chunk;
  table_->is_surveying = true;
  try {
    try {
      finished_ = !read(chunk);
    } catch (const CsvHeaderMissing&) {
      if (head_.size() != offset_) throw;
      table_->has_one_column = true;
      reader_.reset();
      finished_ = !read(head_) || (chunk.empty() && !read({}));
    }
  } catch (const ReadError&) {
    finished_ = true;
  } catch (const TextError&) {
    finished_ = true;
  }
  table_->is_surveying = false;
  if (!finished_) return;
  reader_.reset();
  head_ = std::string();
}

}  // namespace sluice::readers
