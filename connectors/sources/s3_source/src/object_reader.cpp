// SPDX-License-Identifier: Apache-2.0
#include "object_reader.hpp"

#include <algorithm>
#include <utility>

namespace sluice::s3 {
namespace {

constexpr std::size_t kOutputBytes = 256 << 10;

}  // namespace

void survey_step(Client& client, const ObjectInfo& object, const readers::Position& start, readers::CsvTable& table) {
  if (!table.is_surveying()) {
    auto read = [&client, object, range = std::string()](std::uint64_t offset, std::uint64_t limit) mutable {
      return std::string_view(range = client.read(object, offset, limit));
    };
    table.begin_survey({.name = object.key, .shown = object.key, .size = object.size, .read = std::move(read)}, /*may_continue=*/false,
                       /*is_partly_read=*/start.offset > 0);
  }
  table.continue_survey();
}

ObjectReader::ObjectReader(Client& client, ObjectInfo object, readers::Position start, const readers::Options& options,
                           readers::CsvTable& table, std::vector<parquet::PartitionColumn> partitions)
    : client_(client), object_(std::move(object)), options_(options), partitions_(std::move(partitions)), table_(table) {
  restart(start);
  detect_parquet();
}

void ObjectReader::detect_parquet() {
  if (!readers::is_parquet(options_, object_.key, range_, position())) return;
  parquet_.emplace([this](std::uint64_t offset, char* out, std::size_t size) { read_range(offset, out, size); }, object_.size, position(),
                   partitions_, options_, object_.key);
}

void ObjectReader::read_range(std::uint64_t offset, char* out, std::size_t size) {
  // Detection has downloaded the start of the object.
  std::size_t done = offset < range_.size() ? range_.copy(out, size, offset) : 0;
  while (done < size) done += client_.read(object_, offset + done, size - done).copy(out + done, size - done);
}

void ObjectReader::restart(readers::Position start) {
  reader_.emplace(options_, object_.key, start, &table_);
  resume_ = readers::resume_offset(start);
  downloaded_ = decoded_ = 0;
  input_ = {};
  decompressor_.reset();
  output_pending_ = false;
}

ObjectReader::Step ObjectReader::read(readers::Consumer& consumer) {
  if (parquet_) {
    if (parquet_->step(consumer) == readers::Step::kFull) return Step::kFull;
    return parquet_->finished() ? Step::kEnd : Step::kMore;
  }
  if (table_.needs_survey()) {
    survey_step(client_, object_, position(), table_);
    if (!table_.needs_survey()) restart(position());
    return Step::kMore;
  }
  const bool at_end = input_.empty() && !output_pending_ && downloaded_ >= object_.size;
  readers::Step step = reader_->drain(consumer);
  if (step == readers::Step::kMore && at_end) {
    const bool whole = !decompressor_ || decompressor_->complete();
    step = reader_->flush({.end = whole, .groups = whole}, consumer);
    if (step == readers::Step::kMore && !whole) throw std::runtime_error("the compressed data is truncated");
    if (step == readers::Step::kMore) return Step::kEnd;
  }
  if (step == readers::Step::kFull) return Step::kFull;
  step == readers::Step::kRestart ? restart(position()) : fill();
  return Step::kMore;
}

void ObjectReader::fill() {
  if (input_.empty() && !output_pending_) download();
  if (parquet_) return;
  std::string_view chunk = decompressor_ ? decompress() : std::exchange(input_, {});
  const std::string_view earlier = chunk.substr(0, resume_ - std::min(resume_, decoded_));
  decoded_ += chunk.size();
  chunk.remove_prefix(earlier.size());
  if (reader_->needs_review() && !earlier.empty()) {
    reader_->review(earlier);
    if (!reader_->needs_review()) reader_->begin();
  }
  if (!chunk.empty()) reader_->feed(chunk);
  if (!decompressor_ && !reader_->needs_review() && resume_ > decoded_) downloaded_ = decoded_ = resume_;
}

void ObjectReader::download() {
  const bool first = downloaded_ == 0;
  range_ = client_.read(object_, downloaded_);
  input_ = range_;
  downloaded_ += range_.size();
  const readers::Compression compression = first ? readers::compression_of_content(range_) : readers::Compression::kNone;
  if (compression != readers::Compression::kNone) decompressor_.emplace(compression);
  if (first) detect_parquet();
}

std::string_view ObjectReader::decompress() {
  output_.resize(kOutputBytes);
  const std::size_t size = decompressor_->read(input_, output_.data(), output_.size());
  output_pending_ = !decompressor_->complete() && size == output_.size();
  return {output_.data(), size};
}

}  // namespace sluice::s3
