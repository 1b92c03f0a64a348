// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include <sluice/binding.hpp>
#include <sluice/plugin.hpp>
#include <sluice/settings/output_format.hpp>
#include <sluice/sink.hpp>

#include "connectors/lib/writers/table_export.hpp"
#include "output.hpp"

namespace sluice::file_sink {

struct RotateConfig {
  Size size;
  Duration interval{0};

  static void bind(Binding<RotateConfig>& b);
};

struct FileSinkConfig {
  std::string path;
  LineFormat format = LineFormat::kNdjson;
  Duration flush_interval{0};
  Size flush_bytes;
  RotateConfig rotate;
  writers::CsvSettings csv;
  bool nested_payload = false;
  bool record_envelope = true;
  std::string tombstone_text;
  writers::TableFormat export_format = writers::TableFormat::kNone;
  Compression export_compression = Compression::kNone;
  parquet::Codec export_codec = parquet::Codec::kSnappy;
  std::string export_columns;

  static void bind(Binding<FileSinkConfig>& b);
  void validate() const;
  [[nodiscard]] writers::ExportSettings export_settings() const;
};

// Writes all its partitions into one file, in the order in which they come. Each flush makes file and positions safe together (see Output),
// and assign answers with those positions: a record is in the output exactly once, and no line is torn.
class FileSink final : public Sink {
 public:
  using Config = FileSinkConfig;
  static constexpr Descriptor kDescriptor{.id = "file_sink",
                                          .summary = "Appends each record to a file as a line, exactly once",
                                          .replay_idempotent = true,
                                          .ordered = true,
                                          .own_positions = true,
                                          .node_local = true,
                                          .bulk = true};
  static constexpr std::array<Action, 2> kActions{
      {{"finish_export", "Completes the file of the setting `export`, for `sluice copy`", ActionKind::kDetached, true},
       {"forget_offsets", "Deletes a stopped sink's offsets in the position file", ActionKind::kDetached, true}}};

  FileSink(Config config, Context& context) : config_(std::move(config)), context_(context) {}
  static std::string act_detached(const Config& config, Context& context, const ActionRequest& request);

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void write(const Batch& batch, WriteResult& result) override;
  [[nodiscard]] bool takes_blocks() const override { return config_.format == LineFormat::kRaw || export_; }
  // A flush that becomes due runs in the background, while the next batch is read and encoded. The next call reports its result.
  void write_blocks(const BlockBatch& batch, BlockResult& result) override;
  void flush(FlushResult& result) override;
  void revoke(std::span<const Assignment> parts) override;
  void close() override;

 private:
  // Owns the texts of an assignment, because durable() may be told of it in a later call.
  struct Owned {
    std::string stream;
    std::string topic;
    sluice_assignment abi;
  };
  using PartitionKey = std::tuple<std::string, std::string, std::uint32_t>;

  [[nodiscard]] PartitionPosition& position_of(std::string_view stream, std::string_view topic, std::uint32_t partition);
  [[nodiscard]] std::uint64_t take_over(const Assignment& part);
  [[nodiscard]] bool finds_columns() const { return config_.format == LineFormat::kCsv && config_.csv.columns.empty(); }
  // Gives each field of the batch a CSV column.
  void extend_header(const Batch& batch);
  // Throws RecordError, with `out` unchanged, if the record cannot be a line.
  void encode(const Batch& batch, const Record& record, std::string& out);
  [[nodiscard]] bool flush_due();
  void flush_output();
  // Waits for the background flush, if any, and throws its error.
  void finish_background_flush();
  // Requires that everything accepted is flushed.
  template <typename Result>
  void report_durable(const Batch& batch, Result& result);

  Config config_;
  Context& context_;
  std::optional<Output> output_;
  std::optional<writers::TableExport> export_;  // replaces output_
  std::optional<writers::RowEncoder> csv_;      // exists with output_
  std::size_t header_columns_ = 0;              // how many of its columns output_ knows, without `csv.columns`
  JsonDocument document_;
  std::map<PartitionKey, Owned> owned_;
  std::uint64_t flushed_ns_ = 0;
  std::string next_lines_;              // encoded during the background flush
  std::future<void> background_flush_;  // has sole use of output_ while it is valid; its destructor waits
};

}  // namespace sluice::file_sink
