// SPDX-License-Identifier: Apache-2.0
#include "reading/batch_reader.hpp"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <utility>

#include <sluice/change/headers.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/readers/cell_row.hpp"
#include "connectors/lib/readers/limit_report.hpp"

namespace sluice::file_source {
namespace {

// A step reads about 2 MiB. Files that need only one are limited by time.
constexpr std::uint64_t kSurveyNsPerCall = 200'000'000;
constexpr int kSurveyStepsPerCall = 16;

// The same choice that the host makes for a keyed record.
std::int32_t partition_of(const std::string& key, std::uint32_t partitions) {
  if (partitions == 0) return SLUICE_ANY_PARTITION;
  return static_cast<std::int32_t>(XXH3_64bits(key.data(), key.size()) % partitions);
}

// The daemon retries, because the file may be replaced. A one-off job fails.
[[noreturn]] void throw_line_too_long(const TrackedFile& file, const TailOptions& options) {
  const std::string text = fmt::format("{}: the line at byte {} is longer than max_line_bytes ({})", file.path(),
                                       file.position().point.offset, options.scan.lines.max_line_bytes);
  const char* const hint = R"(Raise max_line_bytes, or set long_line to "cut" or "skip".)";
  if (options.is_one_off) throw FatalError("file.line_too_long", text, {.hint = hint});
  throw ConnectorError("file.line_too_long", text, {.hint = hint});
}

// Moves a rewound file past the records that the host has taken.
void skip_records(TrackedFile& file, std::uint32_t count, const Now& now) {
  struct Skipper final : readers::Consumer {
    std::uint32_t left = 0;
    bool consume(const readers::Record& /*record*/) override {
      if (left == 0) return false;
      --left;
      return true;
    }
  } skipper;
  skipper.left = count;
  for (bool more = true; more && skipper.left > 0;) more = file.read(now, skipper) == ScanResult::kMore && !file.needs_survey();
  if (skipper.left > 0) throw ConnectorError("file.unreadable", fmt::format("{} changed while it was read", file.path()));
}

}  // namespace

BatchReader::BatchReader(FileSet& files, BlockWriter& blocks, const Context& context)
    : files_(files),
      blocks_(blocks),
      context_(context),
      cut_lines_(context.counter("cut_lines_total", "Lines truncated to max_line_bytes")),
      skipped_lines_(context.counter("skipped_lines_total", "Lines skipped because they exceed max_line_bytes")) {}

BatchReader::Result BatchReader::fill(const PollRequest& request, SourceWriter& writer, const Now& now) {
  writer_ = &writer;
  blocks_.begin_poll(request, writer);
  Undo undo;
  try {
    if (!survey_files(now)) return {.more = true};
    Result result = read_round(request, now, undo);
    files_.csv_columns().report(context_, "file");
    for (std::optional<Condition>* warning : {&long_line_, &split_record_}) {
      if (const std::optional<Condition> due = std::exchange(*warning, std::nullopt)) readers::report_limit(context_, *due);
    }
    if (writer.handed_out() == 0) return result;
    const std::string state = encode_state(files_.state());
    writer.set_state(state);
    result.state_bytes = state.size();
    in_flight_.push_back(std::move(undo));
    return result;
  } catch (...) {
    // The host drops the records of a failed poll. Without records, only skipped lines were passed.
    if (writer.handed_out() > 0 || blocks_.has_added_rows()) rewind(undo);
    throw;
  }
}

bool BatchReader::survey_files(const Now& now) {
  const readers::CsvOptions& csv = files_.options().tail.scan.csv;
  if (!csv.infer_types && !csv.survey) return true;
  std::vector<TrackedFilePtr> unsurveyed;
  for (const auto& [id, file] : files_.files()) {
    if (file->needs_survey()) unsurveyed.push_back(file);
  }
  // A file without a header gets the names of the file before it.
  std::ranges::sort(unsurveyed, {}, &TrackedFile::path);
  int steps_left = kSurveyStepsPerCall;
  for (const TrackedFilePtr& file : unsurveyed) {
    const bool was_open = file->content().is_open();
    for (file->survey(now); file->needs_survey() && --steps_left > 0; file->survey(now)) context_.throw_if_cancelled();
    if (!was_open) files_.open_files().add(file, now);
    context_.throw_if_cancelled();
    if (steps_left == 0 || (context_.monotonic_ns() > now.monotonic_ns + kSurveyNsPerCall)) return false;
  }
  return true;
}

BatchReader::Result BatchReader::read_round(const PollRequest& request, const Now& now, Undo& undo) {
  const FileSet::Files& files = files_.files();
  Result result;
  std::vector<TrackedFilePtr> blocked;
  auto next = files.upper_bound(last_served_);
  // A load reads one file after another, so that the last row of a key is that of the last file.
  const std::vector<TrackedFilePtr>& ordered = files_.planned_order();
  const bool is_ordered = ordered.size() == files.size();
  for (std::size_t left = files.size(); left > 0 && !result.full && !(is_ordered && result.more); --left) {
    if (next == files.end()) next = files.begin();
    const TrackedFilePtr& file = is_ordered ? ordered[files.size() - left] : next++->second;
    const bool is_first = writer_->handed_out() == 0;
    if (!is_first && request.partitions == 0) break;
    file->refresh(now);
    if (!file->has_work(now)) continue;
    const std::int32_t partition = partition_of(file->key(), request.partitions);
    if (!is_first && partition != route_.partition) continue;
    if (is_blocked(file)) {
      blocked.push_back(file);
      continue;
    }
    route_.partition = partition;
    const Point before = file->position().point;
    const ScanResult scanned = read_file(file, now, undo);
    // The next round starts after this batch's first file, so that files of other partitions get their turn.
    // A file keeps its turn within an Avro block, which it would otherwise decode again for every batch.
    const bool within_block = scanned == ScanResult::kFull && !file->is_line_based() && file->position().point.offset == before.offset;
    if (is_first && writer_->handed_out() > 0 && !within_block) last_served_ = file->position().id;
    if (scanned == ScanResult::kTooLong && writer_->handed_out() == 0) {
      throw_line_too_long(*file, files_.options().tail);
    }
    result.full = scanned == ScanResult::kFull;
    result.more = result.more || scanned == ScanResult::kMore || scanned == ScanResult::kChanged;
    result.needs_rescan =
        result.needs_rescan || file->state() == TrackedFile::State::kMoved || file->state() == TrackedFile::State::kReplaced;
  }
  result.unblocked = std::any_of(blocked.begin(), blocked.end(), [&](const TrackedFilePtr& file) { return !is_blocked(file); });
  return result;
}

bool BatchReader::is_blocked(const TrackedFilePtr& file) const {
  if (file->must_wait()) return true;
  // One compressed file at a time: each needs its own buffers until it is finished.
  const TrackedFilePtr other = file->content().is_compressed() ? last_compressed_.lock() : nullptr;
  return other && other != file && other->is_decompressing();
}

ScanResult BatchReader::read_file(const TrackedFilePtr& file, const Now& now, Undo& undo) {
  context_.throw_if_cancelled();
  const std::size_t first_undo = undo.size();
  undo.emplace_back(file, file->position().point);
  if (const TrackedFilePtr successor = file->successor()) undo.emplace_back(successor, successor->position().point);
  file_ = file.get();
  headers_.assign(1, Header("file.path", file->path()));
  if (const std::optional<Container>& container = file->container(); container && files_.options().docker.metadata) {
    headers_.insert(
        headers_.end(),
        {{"docker.name", container->name()}, {"docker.image", container->image()}, {"docker.labels", container->labels_json()}});
  }
  const bool was_open = file->content().is_open();
  if (file->avoids_blocks()) blocks_.deactivate();
  if (blocks_.is_active()) blocks_.begin_file(envelope(), route_);
  const std::uint32_t taken_before = writer_->handed_out();
  ScanResult result = file->read(now, *this);
  if (!blocks_.flush()) {
    for (const auto& [moved, point] : std::span(undo).subspan(first_undo)) moved->rewind(point);
    file->avoid_blocks();
    file->retry();  // a bad row may follow the refused ones
    skip_records(*file, writer_->handed_out() - taken_before, now);
    result = ScanResult::kFull;
  }
  if (!was_open) files_.open_files().add(file, now);
  if (file->content().is_compressed()) last_compressed_ = file;
  if (result == ScanResult::kFull) {
    if (const TrackedFilePtr other = last_full_.lock(); other && other != file) other->drop_read_ahead();
    last_full_ = file;
  }
  return result;
}

bool BatchReader::consume(const readers::Record& record) {
  const BlockWriter::Added added = blocks_.is_active() ? blocks_.add(record) : BlockWriter::Added::kNeedsRecord;
  const bool is_taken = added == BlockWriter::Added::kNeedsRecord ? append_record(record) : added == BlockWriter::Added::kYes;
  if (is_taken) note_limits(record);
  return is_taken;
}

void BatchReader::note_limits(const readers::Record& record) {
  if (std::optional<Condition> warning = readers::split_warning("file", file_->path(), record)) split_record_ = std::move(warning);
  if (record.partial || record.continued) awaits_split_rest_ = record.partial && !record.split_by.empty();
  if (record.uncut_bytes == 0) return;
  long_line_ = {"file.line_cut", "", Severity::kWarning,
                fmt::format("lines longer than max_line_bytes ({}) were cut; the last one has {} bytes and ends at byte {} of {}",
                            files_.options().tail.scan.lines.max_line_bytes, record.uncut_bytes, record.end_offset, file_->path()),
                "Raise `max_line_bytes` to read such lines whole. A record can have up to 8 MiB."};
}

SourceRecord BatchReader::envelope() const {
  const bool has_metadata = files_.options().include_metadata;
  return {.key = has_metadata ? std::optional<std::string_view>(file_->key()) : std::nullopt,
          .headers = std::span(headers_).subspan(has_metadata ? 0 : 1),
          .origin_timestamp_us = files_.options().include_timestamp ? context_.wall_us() : 0};
}

bool BatchReader::append_record(const readers::Record& record) {
  const std::size_t file_headers = headers_.size();
  std::string uncut_bytes;
  if (record.uncut_bytes > 0) {
    uncut_bytes = std::to_string(record.uncut_bytes);
    headers_.emplace_back("file.line_bytes", uncut_bytes);
  }
  if (record.partial) headers_.emplace_back("file.partial", "true");
  if (record.continued) headers_.emplace_back("file.continued", "true");
  if (!record.csv_error.empty()) headers_.emplace_back("file.csv_error", record.csv_error);
  if (!record.bad_row.empty()) headers_.emplace_back(readers::kBadRowHeader, record.bad_row);
  if (!record.json_nulls.empty()) headers_.emplace_back(readers::kJsonNullsHeader, record.json_nulls);
  if (!record.table_schema.empty()) headers_.emplace_back(cdc::kTableSchemaHeader, record.table_schema);
  SourceRecord out = envelope();
  out.payload = record.csv_row != nullptr ? record.csv_row->text() : record.text;
  out.format = Format::kJson;
  if (!record.json) out.format = is_utf8(record.text) ? Format::kText : Format::kRaw;
  const AppendResult result = writer_->append(out, route_);
  while (headers_.size() > file_headers) headers_.pop_back();
  if (record.uncut_bytes > 0 && result == AppendResult::kOk) cut_lines_.add();
  if (record.continued && !awaits_split_rest_ && files_.options().tail.is_one_off) {
    context_.set_condition({"file.partial_line", "continued", Severity::kWarning,
                            fmt::format("a line of {} was split into two records, because its start was delivered earlier", file_->path()),
                            "The records have the headers file.partial and file.continued. Run the job only on complete files."});
  }
  return result != AppendResult::kFull;
}

void BatchReader::line_skipped() {
  skipped_lines_.add();
  long_line_ = {"file.line_too_long", "", Severity::kWarning,
                fmt::format("lines longer than max_line_bytes were skipped, the last one in {}", file_->path()),
                "Raise max_line_bytes to read them."};
}

void BatchReader::warn(std::string_view text) {
  context_.log(LogLevel::kWarn, fmt::format("{}: {}", file_->path(), text));
}

void BatchReader::rewind(Undo& undo) {
  for (auto it = undo.rbegin(); it != undo.rend(); ++it) it->first->rewind(it->second);
  undo.clear();
}

void BatchReader::on_result(BatchResult result) {
  // The host rejects all later batches too.
  if (result == BatchResult::kNacked) {
    for (auto it = in_flight_.rbegin(); it != in_flight_.rend(); ++it) rewind(*it);
  }
  in_flight_.pop_front();
}

}  // namespace sluice::file_source
