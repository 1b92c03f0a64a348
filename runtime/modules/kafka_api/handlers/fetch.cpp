// SPDX-License-Identifier: Apache-2.0
#include <atomic>

#include "core/base/random.hpp"
#include "core/entry/message.hpp"
#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/broker/fetch_session.hpp"
#include "runtime/modules/kafka_api/handlers/configured_codec.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/protocol/messages/fetch.hpp"
#include "runtime/modules/kafka_api/protocol/record_batch.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::size_t kFetchBytesMax = 8U << 20;              // of one response, unless its only record is larger
constexpr std::size_t kFirstBatchBytesMax = (1U << 20) + 12;  // Kafka's default max.message.bytes. A connector's batches can be far larger.
constexpr std::size_t kFetchShareMin = 64U << 10;
// Of all responses. They shrink on the way to the first limit, so that slow consumers leave memory for others. Fetches wait at the second.
constexpr std::size_t kResponsesBytesTarget = 128U << 20;
constexpr std::size_t kResponsesBytesMax = 192U << 20;
constexpr std::chrono::milliseconds kResponseMemoryPoll{20};
constexpr std::int16_t kZstdFetchVersion = 10;
constexpr std::chrono::milliseconds kFetchWaitMax = std::chrono::minutes(1);
// On a batch without records, kafka-python 2.0 (version 4) throws, and kafka-go (version 10) restarts at offset 1.
constexpr std::int16_t kEmptyBatchVersionMin = 11;

bool has_fetched_partitions(const TopicSet& topics, const FetchRequest& request) {
  return std::ranges::all_of(request.topics, [&](const auto& wanted) {
    const Topic* topic = topics.find(wanted.topic);
    return topic != nullptr &&
           std::ranges::all_of(wanted.partitions, [&](const auto& one) { return topic->partition(one.partition).has_value(); });
  });
}

std::size_t fetch_limit(std::int32_t bytes) {
  return std::min<std::size_t>(static_cast<std::size_t>(std::max(bytes, 0)), kFetchBytesMax);
}

// The size of one more response, while the others hold `used` bytes.
std::size_t fetch_share(std::size_t used) {
  return std::clamp((kResponsesBytesTarget - std::min(used, kResponsesBytesTarget)) / 8, kFetchShareMin, kFetchBytesMax);
}

// A thread's large record buffers between fetches. The allocator would return them to the system, and each fetch would fault them in again.
class SpareFetchBuffers {
 public:
  static SpareFetchBuffers& of_this_thread() {
    thread_local SpareFetchBuffers spare;
    return spare;
  }

  [[nodiscard]] ByteVector take(std::size_t capacity) {
    ByteVector buffer;
    if (capacity >= kBytesMin && !buffers_.empty()) {
      buffer = std::move(buffers_.back());
      buffers_.pop_back();
      bytes_ -= buffer.capacity();
    }
    buffer.reserve(capacity);
    return buffer;
  }

  void keep(ByteVector buffer) {
    if (buffer.capacity() < kBytesMin || bytes_ + buffer.capacity() > kBytesMax) return;
    bytes_ += buffer.capacity();
    buffers_.emplace_back(std::move(buffer)).clear();
  }

 private:
  static constexpr std::size_t kBytesMin = 256U << 10;
  static constexpr std::size_t kBytesMax = 4U << 20;

  std::vector<ByteVector> buffers_;
  std::size_t bytes_ = 0;
};

// One Fetch request. Each round asks all partitions for their bounds, and then reads those with records, a few at a time so that memory
// stays near the response's limit. Between rounds it waits for a commit. Runs on the connection's thread.
class Fetch : public std::enable_shared_from_this<Fetch> {
 public:
  Fetch(Broker& broker, const MemoryAccount& responses, Call<FetchRequest> call)
      : broker_(broker), call_(std::move(call)), charge_(responses) {}

  void start(const TopicSet& topics) {
    response_.responses.reserve(call_.request.topics.size());
    for (const auto& wanted : call_.request.topics) add_topic(topics, wanted);
    // A client that lists its partitions in a fixed order must not starve the last ones.
    if (!parts_.empty()) std::ranges::rotate(parts_, parts_.begin() + static_cast<std::ptrdiff_t>(rotation() % parts_.size()));
    is_due_ = is_due_ || call_.request.max_wait_ms <= 0;
    deadline_ = SteadyClock::now() + std::min(std::chrono::milliseconds(call_.request.max_wait_ms), kFetchWaitMax);
    if (!is_due_) set_timer(deadline_);
    start_round();
  }

 private:
  using SteadyClock = std::chrono::steady_clock;
  using PartitionData = FetchResponse::FetchableTopicResponse::PartitionData;
  struct Part {
    PartitionData* out;
    client::PartitionRef ref;
    View view;
    bool log_append_time = false;
    std::optional<KafkaCodec> codec{};
    Offset from;
    std::size_t bytes_max = 0;
    KafkaCodec producer_codec = KafkaCodec::kNone;
    ByteVector records{};
    bool has_converted = false;  // some of `records` are not stored Kafka batches
    bool skipped_gap = false;    // `from` has moved past offsets without records
    // A shard writes these two.
    Result<client::OffsetBounds> bounds{};
    std::optional<Result<std::vector<client::LeaderRead>>> read{};
  };

  [[nodiscard]] client::Isolation isolation() const { return isolation_of(call_.request.isolation_level); }

  // A client that sets a limit within the listener's own keeps its order.
  [[nodiscard]] std::size_t rotation() const {
    thread_local SeededRandom random(0);
    const bool has_order = !FetchSession::is_incremental(call_.request);
    return has_order && std::cmp_less_equal(call_.request.max_bytes, fetch_share(charge_.others())) ? 0 : random.next();
  }

  void add_topic(const TopicSet& topics, const FetchRequest::FetchTopic& wanted) {
    const auto topic = find_existing_topic(topics, *call_.caller, http::Role::kReadOnly, wanted.topic);
    auto& results = response_.responses.emplace_back(wanted.topic).partitions;
    results.reserve(wanted.partitions.size());
    // A consumer may lack the codec, so a new binary alone does not change what it receives.
    const bool compresses = broker_.log.feature_level() >= metadata::FeatureLevel::kRowBlocks;
    for (const auto& partition : wanted.partitions) {
      results.push_back({.partition_index = partition.partition, .high_watermark = -1, .records = Bytes()});
      const auto led = find_led_partition(broker_, topic, partition.partition, partition.current_leader_epoch);
      if (!led) {
        set_error(results.back(), led.error().code);
        continue;
      }
      // Aborted records are never sent to such a consumer, so the list stays empty.
      if (isolation() == client::Isolation::kCommitted) results.back().aborted_transactions.emplace();
      // A negative offset becomes a huge one, which is out of range too.
      parts_.push_back({.out = &results.back(),
                        .ref = led->ref,
                        .view = led->view,
                        .log_append_time = led->topic->stored.options.timestamp_type == metadata::TimestampType::kLogAppendTime,
                        .codec = compresses ? configured_codec(led->topic->stored.options) : KafkaCodec::kNone,
                        .from = Offset(static_cast<std::uint64_t>(partition.fetch_offset)),
                        .bytes_max = fetch_limit(partition.partition_max_bytes)});
    }
  }

  void set_error(PartitionData& out, ErrorCode code) {
    // The Java consumer throws on these two.
    const bool is_for_producers = code == ErrorCode::kRequestTimedOut || code == ErrorCode::kNotEnoughReplicas;
    out.error_code = is_for_producers ? ErrorCode::kNotLeaderOrFollower : code;
    if (code == ErrorCode::kUnknownTopicOrPartition) {
      out.aborted_transactions.emplace();
    } else if (code != ErrorCode::kNone) {
      out.aborted_transactions.reset();
    }
    is_due_ = true;
  }

  // The last of the calls in flight continues with `step`. [any thread]
  void arrive(void (Fetch::*step)()) {
    if (in_flight_.fetch_sub(1, std::memory_order_acq_rel) == 1)
      call_.exchange->post([self = shared_from_this(), step] { ((*self).*step)(); });
  }

  void wait_for_memory() { set_timer(std::min(deadline_, SteadyClock::now() + kResponseMemoryPoll)); }

  // A time before the deadline starts another round if there is memory for it.
  void set_timer(SteadyClock::time_point at) {
    call_.exchange->after(std::chrono::ceil<std::chrono::milliseconds>(at - SteadyClock::now()), [self = shared_from_this(), at] {
      if (!self->watcher_) return;
      if (at < self->deadline_) {
        if (self->charge_.others() >= kResponsesBytesMax) return self->wait_for_memory();
        self->set_timer(self->deadline_);
        return self->on_commit();
      }
      self->is_due_ = true;
      if (!self->in_round_) self->end_round();
    });
  }

  void start_round() {
    in_round_ = true;
    has_news_ = false;
    next_part_ = 0;
    watcher_ = std::make_shared<const client::Watcher>([weak = weak_from_this(), exchange = call_.exchange] {
      exchange->post([weak] {
        if (const auto self = weak.lock()) self->on_commit();
      });
    });
    in_flight_ = parts_.size() + 1;
    for (Part& part : parts_) {
      broker_.log.watch(part.ref, part.view, part.from, isolation(), watcher_,
                        [self = shared_from_this(), &part](Result<client::OffsetBounds> bounds) {
                          part.bounds = std::move(bounds);
                          self->arrive(&Fetch::start_reads);
                        });
    }
    arrive(&Fetch::start_reads);
  }

  void on_commit() {
    has_news_ = true;
    if (!in_round_ && watcher_) start_round();
  }

  // A fetch that waits for records holds no share.
  void start_reads() {
    const auto is_idle = [](const Part& part) { return !part.bounds || part.bounds->is_at_end(part.from); };
    if (std::ranges::all_of(parts_, is_idle)) {
      has_read_ = true;
      return end_round();
    }
    const std::size_t others = charge_.others();
    if (others >= kResponsesBytesMax && bytes_ == 0) {
      if (!is_due_) wait_for_memory();
      return end_round();
    }
    share_ = fetch_share(others);
    bytes_max_ = std::min(fetch_limit(call_.request.max_bytes), share_);
    is_due_ = is_due_ || (bytes_ != 0 && bytes_ >= bytes_max_);
    // A read from disk loads whole entries, however small the share is. Later rounds find new records, which are in memory.
    charge_.set(std::max(bytes_, bytes_max_) + (has_read_ ? 0 : kDiskReadBytes));
    has_read_ = true;
    read_some();
  }

  // An offset outside the bounds is read too: only the read's error is confirmed by a quorum.
  void read_some() {
    in_flight_ = 1;
    first_read_ = next_part_;
    for (std::size_t planned = bytes_; next_part_ < parts_.size() && !is_full_ && (planned < bytes_max_ || planned == 0); ++next_part_) {
      Part& part = parts_[next_part_];
      if (!part.bounds) continue;
      skip_deleted_gap(part);
      if (part.bounds->is_at_end(part.from)) continue;
      const std::size_t bytes =
          std::max<std::size_t>(std::min(left_of(part.bytes_max, part.records.size()), left_of(bytes_max_, bytes_)), 1);
      planned += std::max(bytes, bytes_max_ / kReadsAtOnceMax);
      ++in_flight_;
      const client::ReadRequest request{.from = part.from,
                                        .records_max = UINT32_MAX,
                                        .bytes_max = bytes,
                                        .whole_entries = true,
                                        .isolation = isolation(),
                                        .forwards_kafka_batches = accepts_zstd(part)};
      broker_.log.read(part.ref, part.view, request, [self = shared_from_this(), &part](Result<std::vector<client::LeaderRead>> read) {
        part.read = std::move(read);
        self->arrive(&Fetch::encode_reads);
      });
    }
    first_read_ == next_part_ ? end_round() : arrive(&Fetch::encode_reads);
  }

  void encode_reads() {
    for (std::size_t i = first_read_, end = next_part_; i < end; ++i) {
      Part& part = parts_[i];
      auto read = std::exchange(part.read, std::nullopt);
      if (is_full_ || i > next_part_ || !read) continue;
      if (!*read) {
        fail_read(part, read->error());
        continue;
      }
      for (client::LeaderRead& run : **read) {
        if (is_full_ || run.from != part.from) break;
        can_forward(part, run.stored) ? forward(part, run.stored) : convert(i, run);
      }
    }
    read_some();
  }

  void fail_read(Part& part, const Error& error) {
    if (part.records.empty()) set_error(*part.out, to_refusal(error).code);
  }

  void convert(std::size_t part_index, client::LeaderRead& run) {
    Part& part = parts_[part_index];
    Result<client::ReadResult> read = run.decode();
    if (!read) return fail_read(part, read.error());
    if (!read->records.empty() && part.records.empty()) part.producer_codec = run.producer_codec;
    const bool reaches_marker = ends_on_marker(part, *read);
    if (reaches_marker && read->records.empty()) {
      add_marker(part, part.bounds->end);
    } else if (read->records.empty() && read->next > part.from) {
      skip_gap(part, *read);
      // Read again from this part on: some clients cross a gap only if the response has a record after it.
      if (part.from < part.bounds->end && !stops_skipping(part)) next_part_ = part_index;
    } else {
      // A consumer that crossed a gap after the last record would commit an offset beyond the reported end.
      if (!read->records.empty()) read->next = read->records.back().offset.next();
      encode(part, *read);
      if (reaches_marker && part.from == read->next) add_marker(part, part.bounds->end);
    }
  }

  static bool ends_on_marker(const Part& part, const client::ReadResult& read) {
    return ends_on_marker(part, read.records.empty() ? part.from : read.records.back().offset.next(), read.next);
  }
  static bool ends_on_marker(const Part& part, Offset records_end, Offset read_end) {
    return part.bounds->ends_with_marker && records_end < part.bounds->end && read_end >= part.bounds->end;
  }

  // Kafka Streams, Connect and Spark wait until their position reaches the end offset.
  void add_marker(Part& part, Offset next) {
    const std::size_t before = part.records.size();
    encode_marker(part.records, next - 1, leader_epoch(part.view));
    bytes_ += part.records.size() - before;
    part.from = next;
    has_news_ = true;
  }

  // Skipping a large aborted transaction reads all of it, which can take longer than the client waits. A marker saves the progress.
  bool stops_skipping(Part& part) {
    if (!part.bounds->ends_with_marker || SteadyClock::now() < deadline_ + kSkipTimeMax) return false;
    add_marker(part, part.from);
    is_due_ = true;
    return true;
  }

  // A consumer below the first offset has missed nothing if only a gap was deleted.
  static void skip_deleted_gap(Part& part) {
    if (part.from >= part.bounds->first || part.bounds->without_gaps(part.from) < part.bounds->first) return;
    part.from = part.bounds->first;
    part.skipped_gap = true;
  }

  // A gap does not count towards min_bytes. KafkaJS ignores an empty batch, and would fetch it in a busy loop.
  void skip_gap(Part& part, const client::ReadResult& read) {
    part.from = read.next;
    part.bounds->next = std::max(part.bounds->next, read.high_watermark);
    part.skipped_gap = true;
    has_news_ = true;
  }

  // Adds an empty batch that moves the consumer to the end of a gap with no records after it.
  void encode_gap(Part& part) const {
    if (!part.skipped_gap || !part.records.empty() || part.out->error_code != ErrorCode::kNone) return;
    if (call_.version < kEmptyBatchVersionMin) return;
    part.from = encode_batches(part.records, part.from - 1, {.next = part.from}, {.leader_epoch = leader_epoch(part.view)});
  }

  void encode(Part& part, client::ReadResult& read) {
    const std::size_t before = part.records.size();
    const bool is_compressed = part.producer_codec != KafkaCodec::kNone && sent_codec(part) != KafkaCodec::kNone;
    // As in Kafka, a response starts with the whole compressed batch around the offset. Deleted records are never sent.
    const Offset start = is_compressed && bytes_ == 0 ? std::min(part.bounds->first, part.from) : part.from;
    read.records.erase(read.records.begin(), std::ranges::lower_bound(read.records, start, {}, &client::LogRecord::offset));
    const std::size_t first_batch_max = is_compressed ? share_ : std::min(share_, kFirstBatchBytesMax);
    EncodeOptions options = encode_options(part);
    options.first_batch_bytes_max = bytes_ == 0 ? first_batch_max : 0;
    options.whole_batches = is_compressed;
    std::size_t decoded = 0;
    for (const client::LogRecord& record : read.records) decoded += entry::frame_bytes(record.record);
    if (before == 0) part.records = SpareFetchBuffers::of_this_thread().take(std::min(decoded, options.bytes_max));
    const Offset next = encode_batches(part.records, part.from, read, options);
    bytes_ += part.records.size() - before;
    decoded_bytes_ += decoded;
    part.has_converted = true;
    if (!read.records.empty()) extend_end(part, read.next);
    advance(part, next, read.next, read.high_watermark, options);
  }

  // A batch is converted if some of its records were deleted or are already in the response, or if it exceeds the memory for this response.
  [[nodiscard]] bool can_forward(const Part& part, const client::KafkaBatchRun& run) const {
    if (run.batches.empty()) return false;
    const entry::EntryHeader& first = run.batches.front().header();
    return first.base_offset >= (part.records.empty() ? part.bounds->first : part.from) && first.stored_bytes() <= share_;
  }

  void forward(Part& part, const client::KafkaBatchRun& run) {
    const std::size_t before = part.records.size();
    const EncodeOptions options = encode_options(part);
    if (before == 0) {
      std::size_t stored = 0;
      for (const entry::SharedEntry& batch : run.batches) stored += batch.header().stored_bytes();
      part.records = SpareFetchBuffers::of_this_thread().take(std::min(stored, options.bytes_max));
      part.producer_codec = KafkaCodec::kZstd;
    }
    const std::size_t count = forward_batches(part.records, run.batches, options);
    bytes_ += part.records.size() - before;
    const Offset records_end = run.batches.back().header().next_offset;
    const bool reaches_marker = ends_on_marker(part, records_end, run.next);
    extend_end(part, records_end);
    advance(part, count == 0 ? part.from : run.batches[count - 1].header().next_offset, records_end, run.high_watermark, options);
    if (reaches_marker && part.from == records_end) add_marker(part, part.bounds->end);
  }

  [[nodiscard]] EncodeOptions encode_options(const Part& part) const {
    return {.bytes_max = std::min(part.bytes_max, part.records.size() + left_of(bytes_max_, bytes_)),
            .at_least_one = bytes_ == 0,
            .log_append_time = part.log_append_time,
            .leader_epoch = leader_epoch(part.view)};
  }

  // A read can find records that are newer than the bounds.
  static void extend_end(Part& part, Offset records_end) {
    if (records_end <= part.bounds->end) return;
    part.bounds->end = records_end;
    part.bounds->ends_with_marker = false;
  }

  // The response now covers the offsets below `next`, of a read that ended at `read_end`.
  void advance(Part& part, Offset next, Offset read_end, Offset high_watermark, const EncodeOptions& options) {
    part.bounds->next = std::max(part.bounds->next, high_watermark);
    has_news_ = has_news_ || next != part.from;
    const bool was_cut = next < read_end;
    is_full_ = is_full_ || (was_cut && options.bytes_max < part.bytes_max) || bytes_ >= bytes_max_ || decoded_bytes_ >= kDecodedBytesMax;
    is_due_ = is_due_ || was_cut || is_full_;
    part.from = next;
  }

  void end_round() {
    in_round_ = false;
    charge_.set(bytes_);
    for (Part& part : parts_) {
      if (!part.bounds) {
        set_error(*part.out, part.records.empty() ? to_refusal(part.bounds.error()).code : ErrorCode::kNone);
        continue;
      }
      if (part.out->error_code != ErrorCode::kNone) continue;
      // For a consumer inside the last gap, the log ends at its position: librdkafka reports the end only if the two are equal.
      const client::OffsetBounds& bounds = *part.bounds;
      const bool is_blocked = bounds.stable < bounds.uncommitted_end;
      const Offset end = std::max(bounds.is_at_end(part.from) ? part.from : bounds.end, bounds.uncommitted_end);
      const Offset stable = isolation() == client::Isolation::kCommitted ? bounds.end : bounds.stable;
      part.out->high_watermark = static_cast<std::int64_t>(end.value());
      part.out->last_stable_offset = static_cast<std::int64_t>((is_blocked ? stable : end).value());
      part.out->log_start_offset = static_cast<std::int64_t>(part.bounds->first.value());
    }
    if (is_due_ || std::cmp_greater_equal(bytes_, call_.request.min_bytes)) return respond();
    if (has_news_) start_round();
  }

  void respond() {
    if (!std::exchange(watcher_, nullptr)) return;
    in_flight_ = 1;
    for (Part& part : parts_) {
      encode_gap(part);
      compress(part);
    }
    if (in_flight_.fetch_sub(1, std::memory_order_acq_rel) == 1) send();
  }

  [[nodiscard]] KafkaCodec sent_codec(const Part& part) const {
    const KafkaCodec codec = part.codec.value_or(part.producer_codec);
    return codec == KafkaCodec::kZstd && call_.version < kZstdFetchVersion ? KafkaCodec::kNone : codec;
  }

  [[nodiscard]] bool accepts_zstd(const Part& part) const {
    return part.codec.value_or(KafkaCodec::kZstd) == KafkaCodec::kZstd && call_.version >= kZstdFetchVersion;
  }

  // A large part would hold up the thread's other connections.
  void compress(Part& part) {
    const KafkaCodec codec = sent_codec(part);
    if (codec == KafkaCodec::kNone || !part.has_converted) return;
    if (part.records.size() < kParallelBytesMin) return compress_batches(part.records, codec);
    ++in_flight_;
    broker_.run_parallel([self = shared_from_this(), &part, codec] {
      compress_batches(part.records, codec);
      self->arrive(&Fetch::send);
    });
  }

  void send() {
    std::size_t size = 0;
    for (Part& part : parts_) {
      size += part.records.size();
      part.out->records = part.records;
    }
    call_.exchange->fetch_session().finish(call_.request, response_);
    for (const auto& topic : response_.responses) size += topic.topic.size() + (1 + topic.partitions.size()) * kBytesPerPartition;
    call_.respond(response_, size);
    charge_.set(0);
    for (Part& part : parts_) SpareFetchBuffers::of_this_thread().keep(std::move(part.records));
  }

  static std::size_t left_of(std::size_t limit, std::size_t used) { return limit - std::min(limit, used); }

  static constexpr std::size_t kDecodedBytesMax = 8 * kFetchBytesMax;  // small partition limits discard most of each entry
  static constexpr std::size_t kParallelBytesMin = 32U << 10;
  static constexpr std::size_t kDiskReadBytes = 2U << 20;
  static constexpr std::chrono::seconds kSkipTimeMax{1};
  static constexpr std::size_t kReadsAtOnceMax = 16;
  static constexpr std::size_t kBytesPerPartition = 48;  // of the response

  Broker& broker_;
  const Call<FetchRequest> call_;
  MemoryCharge charge_;
  SteadyClock::time_point deadline_;
  std::size_t share_ = 0;  // of the memory for responses, in this round
  std::size_t bytes_max_ = 0;
  FetchResponse response_;
  std::vector<Part> parts_;
  std::shared_ptr<const client::Watcher> watcher_;  // null once the response is sent
  std::atomic<std::size_t> in_flight_{0};
  std::size_t first_read_ = 0;  // the parts from here to next_part_ are being read
  std::size_t next_part_ = 0;
  std::size_t bytes_ = 0;
  std::size_t decoded_bytes_ = 0;
  bool is_full_ = false;  // read no more partitions
  bool has_read_ = false;
  bool in_round_ = false;
  bool has_news_ = false;  // another round may find more
  bool is_due_ = false;    // respond after this round, whatever min_bytes says
};

}  // namespace

void add_fetch(Dispatcher& dispatcher, Broker& broker, const MemoryAccount& responses) {
  const auto fetch = [&broker, &responses](Call<FetchRequest> call, const TopicSetPtr& topics) {
    std::make_shared<Fetch>(broker, responses, std::move(call))->start(*topics);
  };
  dispatcher.add<FetchRequest>([&broker, fetch](Call<FetchRequest> call) {
    const ErrorCode error = call.exchange->fetch_session().begin(call.request);
    if (error != ErrorCode::kNone) return call.respond({.error_code = error});
    with_recent_topics(broker, std::move(call), has_fetched_partitions, fetch);
  });
}

}  // namespace sluice::kafka_api
