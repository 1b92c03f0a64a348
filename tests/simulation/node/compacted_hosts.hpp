// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/client/read_result.hpp"
#include "core/node/compaction/compaction_queue.hpp"
#include "core/node/group/open_group.hpp"
#include "core/node/partition/partition_host.hpp"
#include "tests/simulation/log/sample_batch.hpp"
#include "tests/simulation/node/several_hosts.hpp"

namespace sluice::sim {

// Three replicas of a compacted partition, and the full history that its readers are checked against.
class CompactedHosts : public SeveralHosts<node::PartitionHost> {
 protected:
  using Ms = std::chrono::milliseconds;
  struct Written {
    std::optional<std::string> key;
    std::optional<std::string> value;
    TimestampUs origin{};
  };

  CompactedHosts() : SeveralHosts(GroupId(1), Incarnation(1)) {
    topic_.cleanup = metadata::Cleanup::kCompact;
    topic_.tombstone_age = std::chrono::seconds(1);
  }

  std::unique_ptr<node::PartitionHost> make(node::OpenedReplica opened, Op applied, const node::GroupStart& start,
                                            std::unique_ptr<node::GroupPeers> peers) override {
    const std::uint8_t at = peers->found.config.self.value();
    auto state = node::replay_partition(*opened.log, opened.checkpoint, applied);
    EXPECT_TRUE(state.has_value()) << state.error().to_string();
    node::PartitionHost::Options options{"s/t/0", topic_, [](const Error& error) { ADD_FAILURE() << error.to_string(); },
                                         [this](const Error& error) { warnings_.push_back(error.to_string()); }};
    options.room = &room_;
    options.on_begins_anew = [this, at] { must_reopen_.at(at) = true; };
    options.compaction_queue = std::make_shared<node::CompactionQueue>(queue(at), kKeyBytes);
    must_reopen_.at(at) = false;
    auto made = std::make_unique<node::PartitionHost>(std::move(options), std::move(opened.log), *std::move(state), shard_, clock_, start,
                                                      std::move(peers));
    made->resume_retention();
    return made;
  }

  // Like pass(), and reopens the replicas that have received a checkpoint.
  void run(Ms time) {
    for (; time.count() > 0; --time) {
      pass(Ms(1));
      for (std::uint8_t at = 0; at < kReplicas; ++at) {
        if (!is_up(at) || !must_reopen_.at(at)) continue;
        ++transfers_;
        kill(at);
        start(at);
      }
    }
  }
  template <typename Condition>
  [[nodiscard]] bool run_until(Condition holds) {
    for (int waited = 0; waited < 40'000; ++waited) {
      if (holds()) return true;
      run(Ms(1));
    }
    return false;
  }
  [[nodiscard]] std::uint8_t primary() {
    std::uint8_t at = 0;
    const auto found = [&] {
      for (at = 0; at < kReplicas; ++at) {
        if (is_up(at) && host(at).leads()) return true;
      }
      return false;
    };
    if (!run_until(found)) throw std::runtime_error("no replica leads");
    return at;
  }
  [[nodiscard]] node::PartitionView view() { return *host(primary()).inspect(); }
  [[nodiscard]] const partition::CompactedPrefix& prefix() { return view().state->prefix(); }

  // Retries until the batch is stored, once.
  void write(std::vector<Written> batch) {
    entry::BatchBuilder builder;
    for (Written& written : batch) {
      RecordView record;
      record.origin_timestamp = written.origin = clock_.wall();
      if (written.key) record.key = as_bytes(*written.key);
      if (written.value) record.payload = as_bytes(*written.value);
      const bool as_block = history_.size() % 2 == 0 && (builder.empty() || builder.has_blocks());
      ASSERT_TRUE(as_block ? sim::add_as_block(builder, record) : builder.add(record));
    }
    entry::EntryDraft draft = *std::move(builder).finish(std::nullopt, entry::Codec::kLz4);
    draft.set_request(ClientId{7, 7}, request_ = request_.next());
    for (int attempt = 0; attempt < 100; ++attempt) {
      const auto outcome = await<node::Proposed>([&](auto done) { host(primary()).append({draft}, std::move(done)); });
      if (!outcome) continue;
      ASSERT_EQ(outcome->base_offset, Offset(history_.size()));
      history_.insert(history_.end(), batch.begin(), batch.end());
      return;
    }
    FAIL() << "the batch was not stored";
  }
  void put(const std::string& key) { write({{key, fmt::format("{:0>100}", history_.size())}}); }
  void overwrite(int times) {
    for (int i = 0; i < times; ++i) put(fmt::format("key {}", i % 5));
  }
  void propose(const partition::PartitionOp& op) {
    const auto outcome = await<node::PartitionView>([&](auto done) { host(primary()).propose(op, std::move(done)); });
    ASSERT_TRUE(outcome.has_value()) << outcome.error().to_string();
  }
  void commit(Offset next) { propose(partition::CommitOffset{"sink", Epoch(1), next, {.delivered = next.value()}}); }
  void configure() {
    for (std::uint8_t at = 0; at < kReplicas; ++at) host(at).set_options(topic_);
  }

  template <typename T, typename Call>
  Result<T> await(Call call) {
    const auto outcome = std::make_shared<std::optional<Result<T>>>();
    call([outcome](Result<T> result) { *outcome = std::move(result); });
    if (!run_until([&] { return outcome->has_value(); })) return fail(sluice::Errc::kTimeout, "no response");
    return **outcome;
  }

  // Reads once, and checks the records and the gaps against the history.
  Result<client::ReadResult> read(std::uint8_t at, Offset from, std::uint32_t records_max = 1000) {
    SLUICE_TRY(node::ReadOutcome outcome, await<node::ReadOutcome>([&](auto done) { host(at).read({.from = from}, std::move(done)); }));
    SLUICE_TRY(client::ReadResult result, client::to_read_result({.from = from, .records_max = records_max}, std::move(outcome), decoder_));
    EXPECT_EQ(result.gap_offsets + result.records.size(), result.next - from);
    const auto text = [](std::optional<Bytes> bytes) { return bytes ? std::optional(std::string(as_text(*bytes))) : std::nullopt; };
    for (const client::LogRecord& found : result.records) {
      EXPECT_GE(found.offset, from);
      for (; from < found.offset; from = from.next()) expect_removable(from);
      from = from.next();
      const Written& written = history_.at(found.offset.value());
      EXPECT_EQ(text(found.record.key), written.key) << "offset " << found.offset.value();
      EXPECT_EQ(text(found.record.payload), written.value) << "offset " << found.offset.value();
      EXPECT_EQ(found.record.origin_timestamp, written.origin);
      EXPECT_EQ(timestamps_.try_emplace(found.offset, found.timestamp).first->second, found.timestamp);
    }
    for (; from < result.next; from = from.next()) expect_removable(from);
    return result;
  }
  std::vector<std::uint64_t> offsets(std::uint8_t at) {
    std::vector<std::uint64_t> found;
    for (Offset from = host(at).inspect()->first_offset; from < Offset(history_.size());) {
      const auto result = read(at, from);
      EXPECT_TRUE(result && result->next > from) << (result ? "no progress" : result.error().to_string());
      if (!result || result->next <= from) break;
      for (const client::LogRecord& record : result->records) found.push_back(record.offset.value());
      from = result->next;
    }
    return found;
  }
  [[nodiscard]] bool is_superseded(std::uint64_t offset) const {
    const auto& key = history_.at(offset).key;
    return key && std::ranges::any_of(std::span(history_).subspan(offset + 1), [&](const Written& later) { return later.key == key; });
  }
  // The offsets that are left when compaction has nothing more to do.
  [[nodiscard]] std::vector<std::uint64_t> survivors() const {
    std::vector<std::uint64_t> left;
    for (std::uint64_t offset = 0; offset < history_.size(); ++offset) {
      const bool is_last = offset + 1 == history_.size();
      if (!is_superseded(offset) && (history_[offset].value || !history_[offset].key || is_last)) left.push_back(offset);
    }
    return left;
  }
  void settle() {
    ASSERT_TRUE(run_until([&] { return prefix().end == Offset(history_.size()) && prefix().first_tombstone == prefix().end; }));
    run(Ms(500));
  }

  static constexpr std::size_t kKeyBytes = 600;  // a dozen keys, so that most passes need several scans
  metadata::TopicOptions topic_;
  node::DiskRoom room_;
  std::vector<Written> history_;
  std::map<Offset, TimestampUs> timestamps_;
  std::vector<std::string> warnings_;
  int transfers_ = 0;

 private:
  void expect_removable(Offset offset) const {
    const Written& written = history_.at(offset.value());
    const bool expired = written.key && !written.value && Ms((clock_.wall() - written.origin) / 1000) >= topic_.tombstone_age;
    EXPECT_LT(offset.next(), Offset(history_.size())) << "the last record is lost";
    EXPECT_TRUE(expired || is_superseded(offset.value())) << "offset " << offset.value() << " is lost";
  }

  storage::IoThreads threads_{1};
  node::Shard shard_{0, threads_};  // not started: compaction uses the log's timers
  client::BatchDecoder decoder_;
  std::array<bool, kReplicas> must_reopen_{};
  RequestNumber request_;
};

}  // namespace sluice::sim
