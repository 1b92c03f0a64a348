// SPDX-License-Identifier: Apache-2.0
#include "file_sink.hpp"

#include <sys/statvfs.h>
#include <unistd.h>

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <system_error>

#include <sluice/blocks/batch.hpp>
#include <sluice/blocks/expander.hpp>
#include <sluice/name_template.hpp>
#include <sluice/record_json.hpp>

#include "connectors/lib/parquet/library.hpp"

namespace sluice::file_sink {
namespace {

using std::chrono::hours;
using writers::TableFormat;

bool is_out_of_space(int error_number) {
  return error_number == ENOSPC || error_number == EDQUOT || error_number == EFBIG;
}

std::string hint_for(int error_number) {
  switch (error_number) {
    case EROFS:
      return "The file system is read-only for the daemon. Under systemd (ProtectSystem=strict), add the directory to ReadWritePaths with "
             "`systemctl edit sluice`. With PrivateTmp, /tmp is writable but hidden from other programs.";
    case ENOENT:
      return "Create the directory. Under systemd, also add it to ReadWritePaths; PrivateTmp hides directories in /tmp.";
    case EACCES:
    case EPERM:
      return "Give the daemon's user write permission. If logrotate creates the file, check the owner in its `create` line.";
    case EBUSY:
      return "Writing resumes when that program has finished. `fuser -v FILE` shows which program it is.";
    default:
      return {};
  }
}

// What Output throws, as the host understands it: no record is to blame, it tries again.
template <typename F>
auto with_output_errors(F&& work) {
  try {
    return work();
  } catch (const OutputMismatch& e) {
    throw ConnectorError("file.mismatch", e.what(),
                         {.hint = "Restore both files, or move the output and its .position file away to start a new output."});
  } catch (const std::system_error& e) {
    if (is_out_of_space(e.code().value()))
      throw ConnectorError("file.no_space", e.what(), {.hint = "Free some disk space. Writing then resumes without loss."});
    throw ConnectorError("file.io", e.what(), {.hint = hint_for(e.code().value())});
  }
}

std::uint64_t to_ns(Duration duration) {
  return static_cast<std::uint64_t>(std::chrono::nanoseconds(duration).count());
}

void append_payload_lines(const BlockRows& rows, std::string& out) {
  const blocks::Column& column = rows.block.columns().front();
  if (rows.block.shape().payload == blocks::Pattern{blocks::Piece::cell(0)} && column.null_cells + column.quoted_cells == 0) {
    blocks::Cursor cursor = column.cursor(rows.first);
    for (std::uint32_t row = 0; row < rows.count; ++row) out.append(cursor.next().text).push_back('\n');
    return;
  }
  blocks::Expander expander(rows.block, rows.first);
  for (std::uint32_t row = 0; row < rows.count; ++row) {
    expander.next();
    out.append(expander.payload()).push_back('\n');
  }
}

// Appends at least one block, and stops once `out` has `bytes_max`. Returns the next offset.
std::uint64_t append_payload_lines(const BlockBatch& batch, std::size_t bytes_max, std::string& out) {
  for (const BlockRows& rows : batch) {
    append_payload_lines(rows, out);
    if (out.size() >= bytes_max) return rows.next_offset();
  }
  return batch.next_offset();
}

}  // namespace

void RotateConfig::bind(Binding<RotateConfig>& b) {
  b.optional("size", &RotateConfig::size, Size{0}, {Size{0}, 1024 * kGiB}, "Rotate the file when it reaches this size. 0 disables this.");
  b.optional("interval", &RotateConfig::interval, Duration(0), {Duration(0), hours(24 * 366)},
             "Rotate the file this long after its first record. 0 disables this.");
}

void FileSinkConfig::bind(Binding<FileSinkConfig>& b) {
  b.required("path", &FileSinkConfig::path, {.min = 2, .max = 4000},
             "Output file, absolute or relative to the connector file. Its directory must exist.");
  b.path("path");
  b.optional("format", &FileSinkConfig::format, LineFormat::kNdjson,
             "`ndjson` writes one JSON object per line; `raw` writes only the payload; `csv` writes its fields.");
  b.choices({LineFormat::kNdjson, LineFormat::kRaw, LineFormat::kCsv});
  b.optional("record_envelope", &FileSinkConfig::record_envelope, true,
             "Wrap each payload of `ndjson` in an object with the record's id, key, headers and position.");
  b.optional("nested_payload", &FileSinkConfig::nested_payload, false,
             "In the envelope, write a JSON payload as a nested value instead of an escaped string.");
  b.optional("tombstone_text", &FileSinkConfig::tombstone_text, "", {.min = 0, .max = 1024},
             "The line that `raw` writes for a tombstone. If it is empty, a tombstone fails.");
  b.optional("flush_interval", &FileSinkConfig::flush_interval, Duration(1000), {Duration(1), hours(1)},
             "Maximum time between syncs to disk while records arrive.");
  b.optional("flush_bytes", &FileSinkConfig::flush_bytes, 4 * kMiB, {Size{1}, 256 * kMiB},
             "Write and sync as soon as this many bytes are buffered.");
  b.optional("export", &FileSinkConfig::export_format, TableFormat::kNone,
             "Set by `sluice copy`: overwrite the file with one table in this format. Such a job cannot resume.");
  b.optional("export_compression", &FileSinkConfig::export_compression, Compression::kNone,
             "Set by `sluice copy`: the compression of an exported CSV or JSON file.");
  b.optional("export_codec", &FileSinkConfig::export_codec, parquet::Codec::kSnappy,
             "Set by `sluice copy`: the compression inside an exported Parquet file.");
  b.optional("export_columns", &FileSinkConfig::export_columns, "", {.min = 0, .max = 16U << 20U}, writers::kExportColumnsDescription);
  b.section("rotate", &FileSinkConfig::rotate, "When to rename the output file to <path>.000001, <path>.000002, …");
  b.section("csv", &FileSinkConfig::csv, "How to write CSV.");
}

void FileSinkConfig::validate() const {
  NameTemplate::refuse("/path", path);
  if (export_format == TableFormat::kParquet) parquet::require_library();
  if (format != LineFormat::kCsv && !csv.columns.empty()) throw ConfigError("/format", "csv.columns needs format = \"csv\"");
  if (export_compression != Compression::kNone && (export_format == TableFormat::kNone || export_format == TableFormat::kParquet))
    throw ConfigError("/export_compression", "only an export as CSV or JSON has this setting");
  csv.check();
  if (!path.starts_with('/') || path.ends_with('/')) {
    throw ConfigError("/path", fmt::format("\"{}\" is not an absolute file path", path),
                      "Name a file, not a directory. Relative paths work only in a connector file.");
  }
}

writers::ExportSettings FileSinkConfig::export_settings() const {
  return {.path = path,
          .format = export_format,
          .compression = export_compression,
          .csv = csv,
          .parquet = {.codec = export_codec, .row_group_size = 8 * kMiB, .max_columns = 20'000},
          .columns = export_columns};
}

std::string FileSink::act_detached(const Config& config, Context& context, const ActionRequest& request) {
  if (request.name == "forget_offsets") {
    const offsets::PartitionList partitions = offsets::requested_partitions(request.arguments);
    with_output_errors([&] { Output::forget_offsets(config.path, partitions); });
    return "{}";
  }
  if (config.export_format == TableFormat::kNone) throw RecordError("file.export", "the connector does not have the setting `export`");
  return writers::TableExport(config.export_settings(), context).finish(request.arguments);
}

void FileSink::open() {
  if (config_.export_format != TableFormat::kNone) export_.emplace(config_.export_settings(), context_);
  const auto is_named = [&](std::string_view ending) { return config_.path.ends_with(ending); };
  if (!export_ && (is_named(".parquet") || is_named(".gz") || is_named(".zst"))) {
    context_.set_condition(
        {.code = "file.plain_text",
         .subject = config_.path,
         .text = config_.path + " gets plain text, despite its name",
         .hint = "Change `path`. For Parquet or compressed files, use `sluice copy`, or s3_sink with a local directory."});
  }
  const std::string directory = config_.path.substr(0, config_.path.rfind('/') + 1);
  const auto refuse = [](const char* code, const std::string& path, int error_number) {
    throw ConnectorError(code, fmt::format("cannot write to {}: {}", path, std::generic_category().message(error_number)),
                         {.hint = hint_for(error_number)});
  };
  if (::access(directory.c_str(), W_OK | X_OK) != 0) {
    const int error_number = errno;
    // On a read-only bind mount, access() reports missing permissions first.
    struct statvfs mount{};
    const bool read_only = ::statvfs(directory.c_str(), &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0;
    refuse("file.directory", directory, read_only ? EROFS : error_number);
  }
  if (::access(config_.path.c_str(), W_OK) != 0 && errno != ENOENT) refuse("file.io", config_.path, errno);
  std::error_code ignored;
  const std::filesystem::file_status status = std::filesystem::status(config_.path, ignored);
  if (std::filesystem::exists(status) && !std::filesystem::is_regular_file(status)) {
    throw ConnectorError("file.io", config_.path + " is not a regular file",
                         {.hint = "Set `path` to a file. For standard output, use stdout_sink."});
  }
}

PartitionPosition& FileSink::position_of(std::string_view stream, std::string_view topic, std::uint32_t partition) {
  std::vector<PartitionPosition>& all = output_->position().partitions;
  const auto it = std::find_if(all.begin(), all.end(), [&](const PartitionPosition& p) {
    return p.partition == partition && p.topic == topic && p.stream == stream;
  });
  if (it != all.end()) return *it;
  return all.emplace_back(PartitionPosition{.stream = std::string(stream), .topic = std::string(topic), .partition = partition});
}

std::uint64_t FileSink::take_over(const Assignment& part) {
  PartitionPosition& position = position_of(part.stream(), part.topic(), part.partition());
  if (position.restored) {
    // Offsets beyond the restored commit will hold other records. An output that is behind that commit is still reported to the host.
    const bool same_topic = position.incarnation == part.incarnation();
    position.next = same_topic ? std::min(position.next, part.committed_next()) : part.committed_next();
    position.incarnation = part.incarnation();
    position.restored = false;
  }
  if (position.incarnation > part.incarnation()) {
    throw ConnectorError(
        "file.mismatch",
        fmt::format("{} has incarnation {} of {}/{}/{}, but the log has incarnation {}: the data directory is older than the output",
                    output_->position_path(), position.incarnation, part.stream(), part.topic(), part.partition(), part.incarnation()),
        {.hint = "If an older data directory was put back on purpose, stop the daemon and run `sluice restore --in-place`."});
  }
  if (position.incarnation < part.incarnation()) {
    // New here, or the topic was made anew: its offsets begin again.
    position.incarnation = part.incarnation();
    position.next = part.committed_next();
  }
  return position.next;
}

void FileSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) {
  context_.throw_if_cancelled();
  if (export_) return writers::TableExport::assign(resume_next);
  finish_background_flush();
  with_output_errors([&] {
    if (!output_) {
      const auto interval_us = std::chrono::microseconds(config_.rotate.interval).count();
      csv_.emplace(TableFormat::kCsv, config_.csv);
      output_.emplace(
          OutputOptions{
              .path = config_.path, .rotate_bytes = config_.rotate.size.bytes, .rotate_interval_us = interval_us, .header = csv_->header()},
          parts.front().cluster_id(), context_);
      TableSchema table;
      for (const std::string& name : output_->position().columns) table.columns.push_back({.name = name});
      csv_.emplace(TableFormat::kCsv, config_.csv, std::move(table));
      header_columns_ = 0;
      flushed_ns_ = context_.monotonic_ns();
    }
    // What is answered here the host commits: it must not be in memory only.
    if (!output_->pending().empty()) flush_output();
    const std::vector<PartitionPosition>& known = output_->position().partitions;
    const bool restored = std::any_of(known.begin(), known.end(), [](const PartitionPosition& p) { return p.restored; });
    for (std::size_t i = 0; i < parts.size(); ++i) resume_next[i] = take_over(parts[i]);
    if (restored) flush_output();
  });
  for (const Assignment& part : parts) {
    PartitionKey key{part.stream(), part.topic(), part.partition()};
    Owned& owned = owned_[key];
    owned = {.stream = std::string(part.stream()), .topic = std::string(part.topic()), .abi = part.abi()};
    owned.abi.stream = abi_text(owned.stream);
    owned.abi.topic = abi_text(owned.topic);
  }
}

void FileSink::extend_header(const Batch& batch) {
  for (std::uint32_t i = 0; i < batch.size(); ++i) {
    try {
      (void)csv_->extend_header(document_.parse(batch[i].payload_or_empty()));
    } catch (const RecordError&) {
      continue;  // encode() fails that record
    }
  }
  const std::vector<TableColumn>& columns = csv_->table().columns;
  if (columns.size() == header_columns_) return;
  std::vector<std::string> names(columns.size());
  std::ranges::transform(columns, names.begin(), &TableColumn::name);
  const std::size_t known = output_->position().columns.size();
  bool has_rotated = false;
  with_output_errors([&] { has_rotated = output_->set_columns(std::move(names), csv_->header(), context_.wall_us()); });
  header_columns_ = columns.size();
  // Without rotation, the user expects all rows in one file.
  if (!has_rotated || known == 0 || known >= columns.size() || config_.rotate.size.bytes > 0 || config_.rotate.interval.count() > 0) return;
  context_.raise_condition({.code = "file.new_column",
                            .subject = config_.path,
                            .text = fmt::format("the new field {:?} changed the header of {}, so the earlier rows are in {}",
                                                columns[known].name, config_.path, output_->rotated_path(output_->position().sequence - 1)),
                            .hint = "To keep one file, list the fields in `csv.columns`. Then run `sluice connector acknowledge`."});
}

void FileSink::encode(const Batch& batch, const Record& record, std::string& out) {
  if (config_.format == LineFormat::kNdjson && !config_.record_envelope) {
    append_event_json(batch, record, out);
  } else if (config_.format == LineFormat::kNdjson) {
    append_record_json(batch, record, config_.nested_payload, out);
  } else if (record.is_tombstone() && config_.format == LineFormat::kRaw && !config_.tombstone_text.empty()) {
    out.append(config_.tombstone_text);
  } else if (record.is_tombstone()) {
    throw RecordError("file.no_payload", "the record is a tombstone (it has no payload), which the raw and csv formats cannot write",
                      {.hint = "Use format = \"ndjson\", or keep tombstones out of the topic."});
  } else if (config_.format == LineFormat::kCsv) {
    if (csv_->table().columns.empty())
      throw RecordError("file.no_payload", "the first row of a CSV file must be a JSON object with fields");
    csv_->append(document_.parse(record.payload_or_empty()), {}, out);
  } else {
    out.append(record.payload_or_empty());
  }
  out.push_back('\n');
}

bool FileSink::flush_due() {
  return output_->pending().size() >= config_.flush_bytes.bytes || context_.monotonic_ns() - flushed_ns_ >= to_ns(config_.flush_interval);
}

void FileSink::flush_output() {
  with_output_errors([&] { output_->flush(context_.wall_us()); });
  flushed_ns_ = context_.monotonic_ns();
}

void FileSink::finish_background_flush() {
  if (background_flush_.valid()) with_output_errors([&] { background_flush_.get(); });
}

void FileSink::write(const Batch& batch, WriteResult& result) {
  context_.throw_if_cancelled();
  if (export_) return export_->write(batch, result);
  finish_background_flush();
  // What an earlier flush could not store comes first, so that memory stays bounded.
  if (output_->pending().size() >= config_.flush_bytes.bytes) flush_output();
  if (finds_columns()) extend_header(batch);

  PartitionPosition& position = position_of(batch.stream(), batch.topic(), batch.partition());
  const std::uint64_t had_next = position.next;
  std::size_t bytes_before_offset = output_->pending().size();
  for (std::uint32_t i = 0; i < batch.size(); ++i) {
    const Record record = batch[i];
    // The host may not know yet that it was taken.
    if (record.offset() >= had_next) {
      if (record.offset() >= position.next) bytes_before_offset = output_->pending().size();
      try {
        encode(batch, record, output_->pending());
      } catch (const RecordError& e) {
        // The parts of a split record share one offset, so they are written together or not at all.
        output_->pending().resize(bytes_before_offset);
        position.next = std::min(position.next, record.offset());
        result.fail(i, e.outcome());
        return;
      }
      position.next = record.offset() + 1;
    }
    result.accept_until(i + 1);
  }
  if (!flush_due()) return;
  flush_output();
  report_durable(batch, result);
}

void FileSink::write_blocks(const BlockBatch& batch, BlockResult& result) {
  context_.throw_if_cancelled();
  if (export_) return export_->write_blocks(batch, result);
  const bool was_flushing = background_flush_.valid();
  next_lines_.clear();
  const std::uint64_t encoded_next = was_flushing ? append_payload_lines(batch, config_.flush_bytes.bytes, next_lines_) : 0;
  finish_background_flush();
  if (output_->pending().size() >= config_.flush_bytes.bytes) flush_output();

  const Batch& firsts = batch.first_records();
  PartitionPosition& position = position_of(firsts.stream(), firsts.topic(), firsts.partition());
  // write() skips the rows that the output already has.
  if (batch[0].offset < position.next) return;
  if (was_flushing) {
    report_durable(firsts, result);
    output_->pending().swap(next_lines_);
    position.next = encoded_next;
  } else {
    position.next = append_payload_lines(batch, config_.flush_bytes.bytes, output_->pending());
  }
  result.accept_until(position.next);
  result.decline_only(0);
  if (!flush_due()) return;
  with_output_errors([&] { background_flush_ = std::async(std::launch::async, [this] { output_->flush(context_.wall_us()); }); });
  flushed_ns_ = context_.monotonic_ns();
}

template <typename Result>
void FileSink::report_durable(const Batch& batch, Result& result) {
  for (const auto& [key, owned] : owned_) {
    const Assignment part(owned.abi);
    const std::uint64_t next = position_of(part.stream(), part.topic(), part.partition()).next;
    if (part.partition() == batch.partition() && part.topic() == batch.topic() && part.stream() == batch.stream()) {
      result.durable_until(next);
    } else {
      result.durable_until(part, next);
    }
  }
}

void FileSink::flush(FlushResult& /*result*/) {
  context_.throw_if_cancelled();
  finish_background_flush();
  if (output_) flush_output();
}

void FileSink::revoke(std::span<const Assignment> parts) {
  // What is not stored yet stays in memory and goes with the next flush; assign answers with the position behind it.
  for (const Assignment& part : parts) owned_.erase({std::string(part.stream()), std::string(part.topic()), part.partition()});
}

void FileSink::close() {
  background_flush_ = {};
  output_.reset();
  if (export_) export_->close();
}

}  // namespace sluice::file_sink
