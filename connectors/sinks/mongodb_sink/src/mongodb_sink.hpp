// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include <sluice/plugin.hpp>

#include "mirror.hpp"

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

  MongodbSink(Config settings, Context& context) : settings_(std::move(settings)), context_(context) {}

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void write(const Batch& batch, WriteResult& result) override;

 private:
  void with_client(const std::function<void(Client&)>& work);
  // `mirror` is null unless the mode is cdc.
  void write_records(const Batch& batch, BulkWriter& writer, Mirror* mirror);
  void add_record(const Batch& batch, const Record& record, BulkWriter& writer);
  [[nodiscard]] Document document_id(const Batch& batch, const Record& record, JsonValue own_id);

  const Settings settings_;
  Context& context_;
  Collections collections_{settings_};
  JsonDocument payload_;
  JsonDocument key_;
  std::vector<JsonValue> fields_;
  bool after_rejection_ = false;
  std::optional<Client> client_;
};

}  // namespace sluice::mongodb_sink
