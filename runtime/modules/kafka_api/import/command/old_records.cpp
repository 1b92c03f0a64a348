// SPDX-License-Identifier: Apache-2.0
// OldCluster::read(). It uses librdkafka's simple consumer, which needs no group.
#include <fmt/format.h>

#include "runtime/modules/kafka_api/import/command/errc.hpp"
#include "runtime/modules/kafka_api/import/command/old_cluster.hpp"

namespace sluice::app {
namespace {

using store::kafka::Handle;
using store::kafka::rd;

constexpr int kOldPollMs = 100;
constexpr int kOldIdlePollsMax = 300;

std::optional<Bytes> nullable_bytes(const void* data, std::size_t size) {
  if (data == nullptr) return std::nullopt;
  return Bytes(static_cast<const std::byte*>(data), size);
}

Result<void> read_old_headers(const rd_kafka_message_t& message, Headers& out) {
  out.clear();
  rd_kafka_headers_t* headers = nullptr;
  const auto code = rd().message_headers(&message, &headers);
  if (code == RD_KAFKA_RESP_ERR__NOENT) return {};
  if (code) return fail(ImportErrc::kIncomplete, rd().err2str(code));
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  for (std::size_t i = 0; rd().header_get_all(headers, i, &name, &value, &size) == RD_KAFKA_RESP_ERR_NO_ERROR; ++i)
    SLUICE_CHECK(out.add({name, nullable_bytes(value, size).value_or(Bytes()), value == nullptr}));
  return {};
}

// The partitions that one read has started.
class OldFetch {
 public:
  explicit OldFetch(const store::kafka::Client& client) : client_(client), queue_(client.new_queue()) {}
  OldFetch(const OldFetch&) = delete;
  OldFetch& operator=(const OldFetch&) = delete;
  ~OldFetch() {
    for (const auto& [key, range] : open_) rd().consume_stop(key.first, key.second);
  }

  Result<void> start(const OldRange& range) {
    auto topic = client_.topic(range.partition.topic);
    if (!topic) return fail(old_cluster_error(topic.error()));
    rd_kafka_topic_t* handle = topics_.emplace_back(*std::move(topic)).get();
    if (rd().consume_start_queue(handle, range.partition.index, range.from, queue_.get()) != 0)
      return fail(old_cluster_error(client_.connection().error("read " + range.partition.topic, rd().last_error())));
    open_[{handle, range.partition.index}] = &range;
    return {};
  }

  Result<void> run(const std::function<Result<void>()>& tick) {
    for (int idle_polls = 0; !open_.empty();) {
      SLUICE_CHECK(tick());
      if (++idle_polls > kOldIdlePollsMax) break;
      const Handle<rd_kafka_message_t> message(rd().consume_queue(queue_.get(), kOldPollMs));
      const auto found = message ? open_.find({message->rkt, message->partition}) : open_.end();
      if (found == open_.end()) continue;
      idle_polls = 0;
      if (deliver(*message, *found->second)) continue;
      rd().consume_stop(found->first.first, found->first.second);
      open_.erase(found);
    }
    for (const auto& [key, range] : open_) range->visitor->on_error(read_error(RD_KAFKA_RESP_ERR__TIMED_OUT, nullptr));
    return {};
  }

 private:
  Error read_error(rd_kafka_resp_err_t code, const char* detail) const {
    return old_cluster_error(client_.connection().error("read from the old cluster", code, detail));
  }

  // Returns whether the partition's read continues.
  bool deliver(const rd_kafka_message_t& message, const OldRange& range) {
    OldPartitionVisitor& visitor = *range.visitor;
    if (message.err && message.err != RD_KAFKA_RESP_ERR__PARTITION_EOF) {
      visitor.on_error(read_error(message.err, static_cast<const char*>(message.payload)));
      return false;
    }
    if (message.err || message.offset >= range.to) {
      visitor.on_end(std::min(message.offset, range.to));
      return false;
    }
    if (const auto read = read_old_headers(message, headers_); !read) {
      visitor.on_error({ImportErrc::kIncomplete, fmt::format("cannot copy offset {}: {}", message.offset, read.error().message())});
      return false;
    }
    RecordView view{};
    view.key = nullable_bytes(message.key, message.key_len);
    view.payload = nullable_bytes(message.payload, message.len);
    view.headers = headers_.view();
    if (!visitor.on_record({message.offset, rd().message_timestamp(&message, nullptr), view})) return false;
    if (message.offset + 1 == range.to) visitor.on_end(range.to);
    return message.offset + 1 < range.to;
  }

  const store::kafka::Client& client_;
  std::vector<Handle<rd_kafka_topic_t>> topics_;
  Handle<rd_kafka_queue_t> queue_;
  std::map<std::pair<rd_kafka_topic_t*, std::int32_t>, const OldRange*> open_;
  Headers headers_;
};

}  // namespace

Result<void> OldCluster::read(std::span<const OldRange> ranges, const std::function<Result<void>()>& tick) const {
  OldFetch fetch(committed_);
  for (const OldRange& range : ranges) {
    if (range.from < range.to) {
      SLUICE_CHECK(fetch.start(range));
    } else {
      range.visitor->on_end(range.to);
    }
  }
  return fetch.run(tick);
}

}  // namespace sluice::app
