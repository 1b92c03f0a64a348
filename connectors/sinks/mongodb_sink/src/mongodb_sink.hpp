// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include <sluice/change/table_schema.hpp>
#include <sluice/mirror/mirror.hpp>
#include <sluice/mirror/verify.hpp>
#include <sluice/plugin.hpp>

#include "collection_target.hpp"
#include "described_rows.hpp"

namespace sluice::mongodb_sink {

// Gives every document a stable `_id`, so that a replay creates no duplicates.
class MongodbSink final : public Sink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "mongodb_sink",
                                          .summary = "Inserts, upserts or applies change events in MongoDB.",
                                          .replay_idempotent = true,
                                          .parallel = true,
                                          .bulk = true};
  static constexpr auto kActions = mirror::kVerifyActions;

  MongodbSink(Config settings, Context& context) : settings_(std::move(settings)), context_(context) {}

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void revoke(std::span<const Assignment> parts) override;
  void write(const Batch& batch, WriteResult& result) override;
  void close() override { mirror_.reset(); }
  static std::string act_detached(const Config& settings, Context& context, const ActionRequest& request);

 private:
  void write_records(const Batch& batch, BulkWriter& writer);
  void add_record(const Batch& batch, const Record& record, BulkWriter& writer);
  [[nodiscard]] Document document_of(const Batch& batch, const Record& record, const Collection& collection);
  [[nodiscard]] Document document_id(const Batch& batch, const Record& record, JsonValue own_id);

  const Settings settings_;
  Context& context_;
  Collections collections_{settings_};
  JsonDocument payload_;
  JsonDocument key_;
  TableSchemaReader schemas_;
  DescribedRows rows_{context_};
  bool after_rejection_ = false;
  std::optional<Client> client_;
  CollectionTarget target_{settings_, context_};
  std::optional<mirror::Mirror> mirror_;  // in cdc mode
};

}  // namespace sluice::mongodb_sink
