// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <sluice/plugin.hpp>
#include <sluice/queue/gap_report.hpp>
#include <sluice/queue/source.hpp>

#include "connectors/lib/redis/client.hpp"
#include "trim_watch.hpp"

namespace sluice::redis {

struct SourceSettings : ClientSettings, GapSettings {
  std::string key{};
  std::string group{};
  std::string consumer{};
  QueueStart start = QueueStart::kEarliest;
  Duration claim_idle{};
  std::string payload_field{};
  std::string key_field{};
  MessageFormat format = MessageFormat::kRaw;

  static void bind(Binding<SourceSettings>& b);
  void validate() const {
    validate_broker();
    validate_gaps();
  }
};

// Reads a Redis stream in a consumer group: first this consumer's pending entries, then new ones.
//
// XACK follows only after the log has the entry, so a crash can repeat up to two batches. A record's timestamp comes from the entry ID. A
// value that is not UTF-8 becomes {"base64":"..."}, and such a field name becomes "base64:...". In an entry that has payload_field, the
// other fields, except key_field, become headers. The tombstones of redis_sink are read back as tombstones.
class RedisSource final : public QueueSource {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor{.id = "redis_source",
                                          .summary = "Reads a Redis stream in a consumer group.",
                                          .max_batches_in_flight = 2,
                                          .records = {.kind = RecordKind::kObjects}};

  RedisSource(Config settings, Context& context);

 private:
  void restore(std::string_view saved) override;
  [[nodiscard]] std::string save() const override;
  void connect() override;
  void disconnect() noexcept override { client_.reset(); }
  void fetch(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) override;
  void acknowledge(std::span<const QueueMessage> messages) override;

  [[nodiscard]] bool can_watch_trims();
  void read_entries(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out);
  // Reads new entries without waiting, and reports those that were lost. Returns the ID of the stream's last entry.
  std::string read_watched(const std::string& count, std::vector<QueueMessage>& out);
  void read_group(const std::string& count, Duration wait, std::vector<QueueMessage>& out);
  void claim(const std::string& count, std::vector<QueueMessage>& out);
  void take(const redisReply& entries, std::vector<QueueMessage>& out);
  void report_trimmed(std::string_view id);

  Config settings_;
  GapReport gaps_{context(), settings_, "redis.entries_trimmed", "keep more entries when you trim the stream"};
  TrimWatch trims_;
  bool watches_trims_ = false;
  bool knows_position_ = false;  // otherwise entries that are already gone were never this connector's to read
  std::optional<Client> client_;
  std::optional<std::string> pending_after_;  // position in this consumer's pending entries, until all are read
  std::string claim_cursor_ = "0-0";
  std::uint64_t next_claim_ns_ = 0;
};

}  // namespace sluice::redis
