// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <tuple>

#include <sluice/plugin.hpp>

#include "sink_session.hpp"

namespace sluice::postgres {

// Commits each batch together with its offset. If the database rejects a batch, halves it until the bad record is alone.
class PostgresSink final : public Sink {
 public:
  using Config = SinkConfig;
  static constexpr Descriptor kDescriptor{.id = "postgres_sink",
                                          .summary = "Inserts, upserts or applies change events in PostgreSQL, exactly once.",
                                          .own_positions = true,
                                          .parallel = true,
                                          .bulk = true};

  PostgresSink(Config config, Context& context) : config_(std::move(config)), context_(context) {}

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void write(const Batch& batch, WriteResult& result) override;
  void revoke(std::span<const Assignment> parts) override;
  void close() override { session_.reset(); }

 private:
  struct Partition {
    OffsetStore::Key key;
    std::uint64_t next_offset = 0;  // known to be committed in the database
  };
  using PartitionId = std::tuple<std::string, std::string, std::uint32_t>;

  // The caller puts the session back on success, so that any exception closes the connection.
  [[nodiscard]] std::unique_ptr<SinkSession> take_session();
  // Writes the records [begin, end) in one transaction. Returns the error if one of them is at fault.
  [[nodiscard]] std::optional<Outcome> transact(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool optimistic);

  Config config_;
  Context& context_;
  std::unique_ptr<SinkSession> session_;
  std::map<PartitionId, Partition> partitions_;
};

}  // namespace sluice::postgres
