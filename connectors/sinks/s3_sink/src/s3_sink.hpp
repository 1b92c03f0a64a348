// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <map>
#include <tuple>

#include <sluice/plugin.hpp>

#include "connectors/lib/writers/table_export.hpp"
#include "partition_writer.hpp"

namespace sluice::s3 {

// Keeps the open objects of each assigned partition, within a shared memory limit.
class S3Sink final : public Sink {
 public:
  using Config = SinkSettings;
  static constexpr Descriptor kDescriptor{.id = "s3_sink",
                                          .summary = "Writes records to S3 objects, without duplicates after a replay",
                                          .own_positions = true,
                                          .parallel = true,
                                          .writes_objects = true};
  static constexpr std::array<Action, 6> kActions{
      {{"check_files", "Looks for written files that are gone, for `sluice copy`", ActionKind::kDetached, false},
       {"publish_files", "Moves the staged files to their tables, for `sluice copy`", ActionKind::kDetached, true},
       {"discard_files", "Deletes the staged files, for `sluice copy`", ActionKind::kDetached, true},
       {"check_export", "Checks the key of the setting `export_key`, for `sluice copy`", ActionKind::kDetached, false},
       {"finish_export", "Uploads the object of the setting `export_key`, for `sluice copy`", ActionKind::kDetached, true},
       {"forget_offsets", "Deletes a stopped sink's state objects", ActionKind::kDetached, true}}};

  S3Sink(Config settings, Context& context);
  static std::string act_detached(const Config& settings, Context& context, const ActionRequest& request);

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void write(const Batch& batch, WriteResult& result) override;
  [[nodiscard]] bool takes_blocks() const override;
  void write_blocks(const BlockBatch& batch, BlockResult& result) override;
  void flush(FlushResult& result) override;
  void revoke(std::span<const Assignment> parts) override;
  void close() override;

 private:
  using PartitionId = std::tuple<std::string, std::string, std::uint32_t>;

  template <typename Part>
  static PartitionId id_of(const Part& part) {
    return {std::string(part.stream()), std::string(part.topic()), part.partition()};
  }
  void limit_memory();
  // Returns the writer of the record's original partition.
  [[nodiscard]] PartitionWriter& take_turn(const Batch& batch, const Record& record, PartitionWriter& writer);

  Config settings_;
  Context& context_;
  std::unique_ptr<ObjectStore> store_;
  ParquetRows rows_;
  std::map<PartitionId, PartitionWriter> writers_;
  std::optional<writers::TableExport> export_;  // replaces writers_
  std::optional<PartitionId> retrying_;         // the dead-letter partition, while it may have open objects in upsert mode
};

}  // namespace sluice::s3
