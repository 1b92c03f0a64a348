// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <vector>

#include <sluice/change/table_schema.hpp>
#include <sluice/mirror/mirror.hpp>
#include <sluice/mirror/verify.hpp>
#include <sluice/plugin.hpp>

#include "collection_target.hpp"
#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/documents/renaming_target.hpp"
#include "connectors/lib/mongodb/definitions.hpp"
#include "connectors/lib/upserts/keyless_rows.hpp"
#include "described_rows.hpp"
#include "markers.hpp"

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
  static constexpr auto kActions = cutover::with_action(mirror::kVerifyActions, mongodb::kDefinitions);

  MongodbSink(Config settings, Context& context) : settings_(std::move(settings)), context_(context) {}

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void revoke(std::span<const Assignment> parts) override;
  void write(const Batch& batch, WriteResult& result) override;
  void close() override { mirror_.reset(); }
  static std::string act_detached(const Config& settings, Context& context, const ActionRequest& request);

 private:
  static constexpr const char* kKeyHint = "Name the key with the transform `set_key`, or set `mode = \"insert\"`.";

  void write_records(const Batch& batch, BulkWriter& writer);
  void add_record(const Batch& batch, const Record& record, BulkWriter& writer);
  // In upsert mode, returns the `_id` with the key's JSON, and fills key_fields_. Nothing for a record without a key.
  [[nodiscard]] std::optional<Document> read_key(const Record& record);
  [[nodiscard]] DescribedRows::Row read_row(const Record& record, const Collection& collection);
  // The `_id` of a record without a key or an `_id` of its own.
  [[nodiscard]] Document position_id(const Batch& batch, const Record& record, const Collection& collection);

  const Settings settings_;
  Context& context_;
  documents::AssignedTopics topics_{context_};
  Collections collections_{settings_, topics_};
  JsonDocument payload_;
  JsonDocument key_;
  std::vector<mirror::Field> key_fields_;
  TableSchemaReader schemas_;
  DescribedRows rows_{context_};
  bool after_rejection_ = false;
  std::optional<Client> client_;
  upserts::KeylessRows keyless_{context_, "mongodb.no_key", kKeyHint, settings_.requires_keys()};
  documents::RetryOrder order_{context_,
                               retry_store(client_, settings_),
                               {.unordered = "mongodb.retry_order", .record = "mongodb.record", .server = "mongodb.server"}};
  CollectionTarget collection_target_{settings_, context_};
  documents::RenamingTarget target_{collection_target_, stored_field_name, "mongodb.record"};
  std::optional<mirror::Mirror> mirror_;  // in cdc mode
};

}  // namespace sluice::mongodb_sink
