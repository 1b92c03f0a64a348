// SPDX-License-Identifier: Apache-2.0
#include "consumer.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace sluice::kafka {
namespace {

constexpr std::chrono::seconds kCommitInterval{1};
constexpr std::chrono::seconds kLeaveTimeout{2};
constexpr std::uint64_t kPollWaitMaxMs = 100;
constexpr int kLeavePollMs = 10;

Properties consumer_defaults(const SourceSettings& settings) {
  return {
      // librdkafka requires a group id even for manual assignment. The placeholder group is never joined or committed to.
      {"group.id", settings.group_id.empty() ? "sluice-unused" : settings.group_id},
      {"enable.auto.commit", "false"},
      {"enable.auto.offset.store", "false"},
      {"auto.offset.reset", settings.on_out_of_range == OutOfRange::kError ? "error" : "earliest"},
      {"isolation.level", "read_committed"},
      {"enable.partition.eof", "true"},
      {"check.crcs", "true"},
      {"fetch.wait.max.ms", "100"},  // metadata requests queue behind an idle fetch
      {"queued.min.messages", "20000"},
      {"queued.max.messages.kbytes", "16384"},
  };
}

std::span<rd_kafka_topic_partition_t> entries(const rd_kafka_topic_partition_list_t& list) {
  return {list.elems, static_cast<std::size_t>(list.cnt)};
}

// A request for several partitions can fail as a whole or for one of them.
rd_kafka_resp_err_t any_error(rd_kafka_resp_err_t overall, const rd_kafka_topic_partition_list_t& list) {
  for (const auto& entry : entries(list)) {
    if (overall == RD_KAFKA_RESP_ERR_NO_ERROR) overall = entry.err;
  }
  return overall;
}

}  // namespace

Consumer::Consumer(const SourceSettings& settings, Positions& positions, const Context& context)
    : settings_(settings),
      positions_(positions),
      context_(context),
      selects_(settings.topic_filter()),
      client_(RD_KAFKA_CONSUMER, settings, consumer_defaults(settings), context,
              {.rebalance = [this](rd_kafka_resp_err_t event, PartitionList& partitions) { rebalance(event, partitions); }}) {
  for (const std::string& topic : settings.topics) client_.topic(topic);
  discover();
}

Consumer::~Consumer() {
  if (subscription_.empty()) return;
  closing_ = true;
  const Handle<rd_kafka_queue_t> queue(rd_kafka_queue_new(client_.get()));
  const Handle<rd_kafka_error_t> error(rd_kafka_consumer_close_queue(client_.get(), queue.get()));
  const auto deadline = Clock::now() + kLeaveTimeout;
  while (!error && rd_kafka_consumer_closed(client_.get()) == 0 && Clock::now() < deadline) {
    const Handle<rd_kafka_message_t> discarded(rd_kafka_consume_queue(queue.get(), kLeavePollMs));
  }
}

Handle<Consumer::PartitionList> Consumer::discover() {
  const auto metadata = client_.metadata(settings_.topics.empty());
  if (char* id = rd_kafka_clusterid(client_.get(), 0)) {
    const std::string cluster_id = id;
    rd_kafka_mem_free(client_.get(), id);
    positions_.bind_cluster(cluster_id);
  }
  Handle<PartitionList> found(rd_kafka_topic_partition_list_new(0));
  bool matched = false;
  for (const auto& topic : std::span(metadata->topics, static_cast<std::size_t>(metadata->topic_cnt))) {
    const std::string name = topic.topic;
    if (!selects_(name)) continue;
    matched = true;
    if (topic.err == RD_KAFKA_RESP_ERR_NO_ERROR) {
      context_.clear_condition("kafka.topic_missing", name);
    } else {
      context_.set_condition({.code = "kafka.topic_missing",
                              .subject = name,
                              .severity = Severity::kError,
                              .text = "cannot read Kafka topic " + name + ": " + rd_kafka_err2str(topic.err),
                              .hint = "create the topic, or check this user's ACLs"});
    }
    for (std::int32_t partition = 0; partition < topic.partition_cnt; ++partition) {
      if (in_group() || !owned_.contains(&positions_.at(name, partition)))
        rd_kafka_topic_partition_list_add(found.get(), topic.topic, partition);
    }
  }
  if (matched) {
    context_.clear_condition("kafka.topic_missing");
  } else {
    context_.set_condition({.code = "kafka.topic_missing",
                            .text = "no Kafka topic matches " + settings_.topic_pattern,
                            .hint = "the pattern must match the whole name, and the user needs the Describe permission"});
  }
  return found;
}

void Consumer::skip_to_latest() {
  const Handle<PartitionList> partitions = discover();
  if (partitions->cnt == 0) return;
  const auto store_offsets = [&] {
    for (const auto& entry : entries(*partitions)) {
      if (entry.offset >= 0) positions_.at(entry.topic, entry.partition).start_at(entry.offset);
    }
  };
  client_.request("look up the latest offsets", [&](int timeout_ms) {
    for (auto& entry : entries(*partitions)) entry.offset = RD_KAFKA_OFFSET_END;
    return any_error(rd_kafka_offsets_for_times(client_.get(), partitions.get(), timeout_ms), *partitions);
  });
  store_offsets();
  if (!in_group()) return;
  load_committed(*partitions);
  store_offsets();
}

void Consumer::refresh() {
  const Handle<PartitionList> partitions = discover();
  next_refresh_ = Clock::now() + settings_.refresh_interval;
  if (partitions->cnt == 0) return;
  if (in_group()) {
    subscribe(*partitions);
  } else {
    take_ownership(*partitions);
    apply_assignment(true, *partitions);
  }
}

void Consumer::subscribe(const PartitionList& partitions) {
  std::set<std::string> topics;
  for (const auto& entry : entries(partitions)) topics.emplace(entry.topic);
  if (topics == subscription_) return;
  const Handle<PartitionList> list(rd_kafka_topic_partition_list_new(0));
  for (const std::string& topic : topics) rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), RD_KAFKA_PARTITION_UA);
  const rd_kafka_resp_err_t error = rd_kafka_subscribe(client_.get(), list.get());
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR) client_.fail("join group " + settings_.group_id, error);
  subscription_ = std::move(topics);
}

void Consumer::take_ownership(PartitionList& partitions) {
  for (auto& entry : entries(partitions)) {
    Position& position = positions_.at(entry.topic, entry.partition);
    owned_[&position] = std::max(entry.offset, kNoOffset);
    // The group is ahead if another member read the partition meanwhile, and behind if our last commit was lost.
    position.fetched = std::max(position.fetched, entry.offset);
    entry.offset = position.fetched == kNoOffset ? RD_KAFKA_OFFSET_BEGINNING : position.fetched;
  }
}

void Consumer::load_committed(PartitionList& partitions) {
  if (partitions.cnt == 0) return;
  client_.request("fetch the offsets of group " + settings_.group_id,
                  [&](int timeout_ms) { return any_error(rd_kafka_committed(client_.get(), &partitions, timeout_ms), partitions); });
}

void Consumer::rebalance(rd_kafka_resp_err_t event, PartitionList& partitions) noexcept {
  const bool assign = event == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
  const auto defer_error = [this](const auto& step) {
    try {
      step();
    } catch (...) {
      rebalance_error_ = std::current_exception();
    }
  };
  defer_error([&] {
    if (!assign) {
      if (rd_kafka_assignment_lost(client_.get()) == 0) commit();
      for (const auto& entry : entries(partitions)) owned_.erase(&positions_.at(entry.topic, entry.partition));
    } else if (!closing_) {
      load_committed(partitions);
      take_ownership(partitions);
    }
    context_.log(LogLevel::kInfo,
                 "rebalance of group " + settings_.group_id + ": " + std::to_string(owned_.size()) + " partitions assigned");
  });
  // librdkafka waits for this call even after an error. fetch() then throws before it takes another message.
  defer_error([&] { apply_assignment(assign, partitions); });
}

void Consumer::apply_assignment(bool assign, const PartitionList& partitions) {
  rd_kafka_t* handle = client_.get();
  const char* protocol = rd_kafka_rebalance_protocol(handle);
  rd_kafka_resp_err_t code = RD_KAFKA_RESP_ERR_NO_ERROR;
  if (!in_group() || (protocol != nullptr && std::string_view(protocol) == "COOPERATIVE")) {
    const Handle<rd_kafka_error_t> error(assign ? rd_kafka_incremental_assign(handle, &partitions)
                                                : rd_kafka_incremental_unassign(handle, &partitions));
    code = rd_kafka_error_code(error.get());
  } else {
    code = rd_kafka_assign(handle, assign ? &partitions : nullptr);
  }
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) client_.fail("change the partition assignment", code);
}

// Asynchronous. librdkafka logs a failed commit, and the next one repeats its offsets.
void Consumer::commit() {
  next_commit_ = Clock::now() + kCommitInterval;
  const Handle<PartitionList> offsets(rd_kafka_topic_partition_list_new(0));
  for (const auto& [position, group_offset] : owned_) {
    if (position->acked <= group_offset) continue;
    rd_kafka_topic_partition_list_add(offsets.get(), position->topic.c_str(), position->partition)->offset = position->acked;
  }
  if (offsets->cnt > 0) rd_kafka_commit(client_.get(), offsets.get(), /*async=*/1);
}

void Consumer::fetch(const PollRequest& request, std::deque<Message>& out) {
  rd_kafka_poll(client_.get(), 0);
  if (Clock::now() >= next_refresh_) refresh();
  if (in_group() && Clock::now() >= next_commit_) commit();
  std::uint64_t bytes = 0;
  std::uint32_t count = 0;
  while (count < request.max_records && bytes < request.max_bytes) {
    std::uint64_t wait_ms = 0;
    if (count == 0) {
      context_.throw_if_cancelled();
      wait_ms = (request.wait_until_ns - std::min(request.wait_until_ns, context_.monotonic_ns())) / 1'000'000;
    }
    const Handle<rd_kafka_message_t> message(rd_kafka_consumer_poll(client_.get(), static_cast<int>(std::min(wait_ms, kPollWaitMaxMs))));
    if (rebalance_error_) std::rethrow_exception(rebalance_error_);
    if (!message) {
      if (wait_ms > kPollWaitMaxMs) context_.wake();  // else the daemon sleeps for the rest of the wait
      break;
    }
    const bool at_end = message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR && !at_end) {
      handle_error(*message);
      continue;
    }
    Position& position = positions_.at(rd_kafka_topic_name(message->rkt), message->partition);
    if (at_end) {
      if (message->offset == std::max<std::int64_t>(position.fetched, 0)) continue;
      out.emplace_back(position, message->offset);
    } else {
      bytes += out.emplace_back(*message, position, settings_.metadata_headers, block_).bytes();
    }
    if (message->offset < position.fetched) owned_[&position] = kNoOffset;  // reset by on_out_of_range: the group must go back too
    position.fetched = out.back().offset + 1;
    ++count;
  }
  if (count > 0) wake_fetchers();
}

void Consumer::handle_error(const rd_kafka_message_t& message) {
  const std::string subject = message.rkt == nullptr
                                  ? "records"
                                  : std::string(rd_kafka_topic_name(message.rkt)) + " partition " + std::to_string(message.partition);
  const std::string text = "cannot read " + subject + ": " + rd_kafka_message_errstr(&message);
  switch (message.err) {
    case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
      if (!in_group()) return;
      break;
    case RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET:
      throw ConnectorError("kafka.offset_out_of_range", text,
                           {.hint = "Kafka deleted unread records, or the topic was recreated; to continue, set on_out_of_range = "
                                    "\"earliest\" in [plugin_config]"});
    default:
      break;
  }
  context_.log(LogLevel::kWarn, text);
  client_.fail("read " + subject, message.err);
}

// Once its prefetch queue is full, librdkafka 2.0 stops fetching for up to a second, even if the queue drains at once. Setting the
// unchanged credentials is a non-blocking call that wakes its broker threads, and it leaves open connections alone.
void Consumer::wake_fetchers() {
  const std::string password(settings_.sasl.password.reveal());
  const Handle<rd_kafka_error_t> ignored(rd_kafka_sasl_set_credentials(client_.get(), settings_.sasl.username.c_str(), password.c_str()));
}

}  // namespace sluice::kafka
