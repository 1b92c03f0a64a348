// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <tuple>

#include <sluice/plugin.hpp>

#include "offset_row.hpp"
#include "record_decoder.hpp"

namespace sluice::mysql_sink {

// Commits each batch together with its offset.
class MysqlSink final : public Sink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "mysql_sink",
                                          .summary = "Inserts, upserts or applies change events in MySQL or MariaDB, exactly once.",
                                          .own_positions = true,
                                          .parallel = true,
                                          .bulk = true};

  MysqlSink(Config settings, Context& context) : settings_(std::move(settings)), context_(context) {}

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void write(const Batch& batch, WriteResult& result) override;
  void revoke(std::span<const Assignment> parts) override;

 private:
  struct Session {
    Session(const Settings& settings, const Context& context) : sql(settings, context), decoder(settings, context, sql) {}

    Connection sql;
    RecordDecoder decoder;
    RowWriter writer{sql};
  };
  using PartitionId = std::tuple<std::string, std::string, std::uint32_t>;

  // Runs a first statement, on a new connection if the server has closed the idle one. The caller puts the session back on success, so
  // that any exception closes the connection.
  [[nodiscard]] std::unique_ptr<Session> take_session(std::string_view statement);
  [[nodiscard]] std::optional<Outcome> transact(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt);

  const Settings settings_;
  Context& context_;
  std::unique_ptr<Session> session_;
  std::uint64_t tables_expire_ns_ = 0;
  std::map<PartitionId, OffsetRow> offsets_;
};

}  // namespace sluice::mysql_sink
